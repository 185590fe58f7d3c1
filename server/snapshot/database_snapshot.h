#pragma once
// A point-in-time copy of the state for a follower: a bbolt file and the Raft snapshot that
// describes it. Writes continue meanwhile; the records, index and members all come from the same
// commit. Follows etcd server/etcdserver/snapshot_merge.go.

#include <functional>
#include <memory>

#include "base/status.h"
#include "mvcc/store/store.h"
#include "raft/types.h"
#include "server/membership/membership.h"
#include "server/peer/handler.h"

namespace kvorum::server {

struct DatabaseSnapshot {
  raft::SnapshotPtr snapshot;  // Index, term and configuration of the records.
  std::unique_ptr<peer::SnapshotSource> source;
};

// Returns the Raft snapshot for the commit at `position`, whose member records are `members`.
// Returns FailedPrecondition if that commit has no cluster configuration.
StatusOr<raft::SnapshotPtr> DescribeSnapshot(const mvcc::CommitPosition& position,
                                             const Membership& members);

// Queues work on a thread where reads may block. Returns false if the work was rejected.
using RunRead = std::function<bool(std::function<void()>)>;

// Takes a snapshot of `store`. It scans all records once to compute the file size, at about 1 us
// per record. The scan runs in steps of a few milliseconds and schedules each further step with
// `run`, so that other reads are not starved. If `run` rejects a step, the step runs inline.
//
// `done` is called on the thread of the last step, possibly before this function returns. It
// receives FailedPrecondition if the store has no cluster configuration yet, and DataLoss if
// records are missing or damaged.
void TakeDatabaseSnapshot(const std::shared_ptr<mvcc::Store>& store, RunRead run,
                          std::function<void(StatusOr<DatabaseSnapshot>)> done);

}  // namespace kvorum::server
