#pragma once
// Locates a member's database, either etcd's bbolt file or kvorum's RocksDB backend, for commands
// that modify it.

#include <string>

#include "base/status.h"
#include "cmd/cli/command.h"
#include "cmd/kvorumutl/database/rewrite.h"
#include "server/datadir/data_paths.h"

namespace kvorum::utl {

// Returns the layout of a data directory. An empty `wal_dir` selects the default location.
server::DataPaths MemberPaths(const std::string& data_dir, const std::string& wal_dir = "");
// The --wal-dir flag, which several commands share.
cli::FlagSpec WalDirFlag();

struct MemberDatabase {
  std::string member_dir;
  std::string wal_dir;
  std::string database;  // The path of etcd's bbolt file.
  bool ours = false;     // True if a RocksDB backend exists, which takes precedence.
};
MemberDatabase FindMemberDatabase(const std::string& data_dir, const cli::CommandContext& context);

// Atomically and durably replaces the bbolt file at `path` with a compact copy that includes
// `change`. The copy is verified first, and gets the owner of the original. An error before the
// rename leaves the original unchanged. `what` labels the progress display.
//
// Returns FailedPrecondition if the file is locked or is not a database (cases in which etcdutl
// panics), DataLoss if it is damaged, or an I/O error.
Status ReplaceDatabase(const std::string& path, const DatabaseChange& change,
                       const std::string& what, const cli::Invocation& invocation,
                       const cli::CommandContext& context);

}  // namespace kvorum::utl
