#pragma once
// Opens the data directory that `export` and `snapshot save` read, without modifying it, and
// decides whether its RocksDB backend and its WAL hold the member's current state.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/status.h"
#include "cmd/cli/command.h"
#include "cmd/kvorumutl/database/directory_lock.h"
#include "mvcc/store/store.h"
#include "server/datadir/data_paths.h"
#include "wal/retained_entries.h"

namespace kvorum::utl {

struct ExportSource {
  DirectoryLock lock;
  std::unique_ptr<Env> view;  // Set if `store` is an earlier version of an incomplete backend.
  std::unique_ptr<mvcc::Store> store;  // Read-only. Null if the WAL alone holds the whole state.
  std::string warning;  // Describes the files that the backend lacks, if there are any.
  // The entries between `store` and the WAL's last snapshot record, if `store` is older.
  std::optional<wal::RetainedEntries> missing;
};

// Opens a source whose backend and WAL together hold everything that the member has acknowledged.
// Fails if startup would refuse the directory, or would replace its backend.
StatusOr<ExportSource> OpenForExport(Env& env, const server::DataPaths& paths, Duration timeout);

using StateWriter = std::function<Status(const mvcc::Store&)>;

// Passes the backend, with the WAL's later committed entries, to `write`, and returns a sentence
// for each warning. The entries are applied to a copy in `work_dir`, which is replaced and is
// removed at the end. A damaged WAL only results in a warning, so that the backend can be rescued;
// if the replay or `write` then fails, `write` is called with the backend alone.
StatusOr<std::vector<std::string>> SaveCommittedState(const server::DataPaths& paths,
                                                      Duration timeout, const std::string& work_dir,
                                                      const StateWriter& write,
                                                      const cli::CommandContext& context);

// Locks a source that may be damaged. Fails if startup would replace its backend.
StatusOr<DirectoryLock> LockForSalvage(Env& env, const server::DataPaths& paths, Duration timeout);

// Fails if etcd's database has applied entries after `applied`. Without a readable WAL, nothing
// else shows that etcd has run since. Returns a warning instead if kvorum has written that file,
// and "" if it has no later entries.
StatusOr<std::string> CheckNoLaterEtcdDatabase(Env& env, const server::DataPaths& paths,
                                               Index applied);

}  // namespace kvorum::utl
