#pragma once
// Records a Raft snapshot at the applied index of a member that was converted from an older etcd.
//
// etcd has applied the entries up to that index, and kvorum might apply them differently. After the
// snapshot, the member no longer sends them to a follower that lags, but sends its data instead.

#include "base/files/env.h"
#include "base/status.h"
#include "raft/types.h"
#include "server/datadir/data_paths.h"
#include "server/membership/membership.h"
#include "wal/wal.h"

namespace kvorum::server {

// Durably records the snapshot, removes the entries that it covers from `replay`, and returns it.
// REQUIRES: the backend is flushed at `applied`, which is an entry of `replay`, and `membership` is
// loaded from it.
StatusOr<wal::WalSnapshot> SnapshotAppliedState(Env& env, const DataPaths& paths,
                                                raft::EntryId applied, const Membership& membership,
                                                wal::Wal& log, wal::Replay* replay);

}  // namespace kvorum::server
