#pragma once
// The database in a member's directory, of whichever kind, for commands that change it.

#include <string>

#include "base/status.h"
#include "server/bootstrap/data_paths.h"
#include "utl/command.h"
#include "utl/rewrite.h"

namespace kvorum::utl {

// Returns the layout of a data directory. An empty `wal_dir` selects the default location.
server::DataPaths MemberPaths(const std::string& data_dir, const std::string& wal_dir = "");
// The --wal-dir flag, which several commands share.
FlagSpec WalDirFlag();

struct MemberDatabase {
  std::string member_dir;
  std::string wal_dir;
  std::string database;  // etcd's file
  bool ours = false;     // there is a store of kvorum's, which is what counts then
};
MemberDatabase FindMemberDatabase(const std::string& data_dir, const Surroundings& around);

// Puts a changed, tightly packed copy in the place of etcd's file, at once and durably.
// FailedPrecondition, as etcdutl panics, when it is in use or no database; DataLoss when it is
// damaged; else errors of the disk. The copy is verified first and has the owner of the original.
// On an error it is as it was. `what` is for the terminal.
Status ReplaceDatabase(const std::string& path, const DatabaseChange& change,
                       const std::string& what, const Invocation& invocation,
                       const Surroundings& around);

}  // namespace kvorum::utl
