#pragma once
// A directory that comes back to kvorum with a `snap/db` beside our store that we have not written
// (etcd_files.h): an etcd has served the member meanwhile, or an operator has changed the file with
// etcd's tools or put another in its place. So the file counts, and the store that it replaces is
// kept until the user removes it:
//
//   member/replaced-store/     the store's directory, as it was
//
// The file must be whole, of this member and of a release that can be followed, and the raft log
// must go on from its index. Otherwise the start is refused, with nothing changed.
//
// The store is set aside before another one is built. From then on the directory is one that an
// etcd has left (etcd_directory.h), and a crash leaves it so.

#include <span>

#include "base/env.h"
#include "base/log_entry.h"
#include "base/status.h"
#include "mvcc/backend/backend.h"
#include "raft/types.h"
#include "server/bootstrap/data_paths.h"
#include "wal/wal.h"

namespace kvorum::server {

// Whether `snap/db` is to take the place of the current store, which has applied `store`. False for
// none, our own, one that an etcd has begun and written nothing to, and what an interrupted start
// has left of the one that the store was made of.
//
// `self`, `start`, `entries`: the log's member, last snapshot, and what is behind it. Reads all of
// the file if it is another's. FailedPrecondition or DataLoss if it must not be taken; the text
// names its index and the store's.
StatusOr<bool> DatabaseReplacesStore(Env& env, const DataPaths& paths, MemberId self,
                                     raft::EntryId store, const wal::WalSnapshot& start,
                                     std::span<const LogEntry> entries);

// Sets the current store aside; it must not be open. There is none then.
Status SetStoreAside(Env& env, const DataPaths& paths);
// Returns true if a crash has interrupted SetStoreAside, so that STORE names a missing directory.
StatusOr<bool> IsSettingAsideUnfinished(Env& env, const DataPaths& paths);
// Does the rest if there was a crash in the midst of it.
Status FinishSettingAside(Env& env, const DataPaths& paths);

}  // namespace kvorum::server
