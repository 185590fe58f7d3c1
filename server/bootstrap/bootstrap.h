#pragma once
// Bootstrap: recovers a member's state from its data directory, which it creates if necessary.
//
// The WAL is the source of truth: it holds the member's identity, its Raft vote and its
// acknowledged entries. To create a member, Bootstrap writes only the WAL and then recovers from it
// as after any restart, which creates the RocksDB backend. The new WAL has one committed entry per
// initial member, or no entry if the member joins an existing cluster and receives the Raft log
// from it. A crash during creation therefore leaves either nothing or a WAL that the next start
// completes.
//
// Bootstrap executes the plan of start_plan.h, and writes nothing if that is a refusal.
// Follows etcd server/etcdserver/bootstrap.go.

#include <functional>
#include <memory>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/backend/backend.h"
#include "mvcc/backend/directory/store_dir.h"
#include "raft/raft.h"
#include "server/bootstrap/cluster_plan.h"
#include "server/config.h"
#include "server/datadir/data_paths.h"
#include "server/membership/membership.h"
#include "server/peer/peers.h"
#include "wal/retained_entries.h"
#include "wal/wal.h"

namespace kvorum::server {

struct Recovered {
  mvcc::StoreIdentity identity;
  std::unique_ptr<wal::Wal> wal;  // Locked and open for writing.
  HardState written;              // The last HardState in the WAL.
  Index snapshot_index;           // The snapshot record at which replay began.
  uint64_t log_bytes = 0;  // Bytes applied since that snapshot (server/stages/log_retention.h).
  std::unique_ptr<mvcc::Backend> backend;  // The current RocksDB backend.
  std::unique_ptr<Membership> membership;  // As of the backend's applied index.
  // The Raft log, with the highest known commit index.
  std::unique_ptr<raft::MemoryStorage> storage;
  Index applied;       // Raft need not deliver entries up to this index again.
  bool fresh = false;  // True if this start created the WAL.
  // For a joining member: the peers to contact until the Raft log provides the membership.
  std::vector<MemberInfo> remotes;
};

// Applies entries to the backend of a member, and then flushes and closes that backend.
using CatchUp =
    std::function<Status(MemberId, std::unique_ptr<mvcc::Backend>, const wal::RetainedEntries&)>;

// Errors are written for the operator: they name the file and, where it is known, the next step.
// `peers` is queried only if the member has no WAL yet. If it is null, no peer is queried.
// Without `catch_up`, a backend that is older than the WAL's last snapshot record is refused.
// REQUIRES: `catch_up` is set if Config::force_new_cluster_bump_revision is.
StatusOr<Recovered> Bootstrap(const Config& config, Env& env, Clock& clock, Peers* peers = nullptr,
                              const CatchUp& catch_up = {});

// Creates the WAL of `plan`, for a member that has determined its identity itself.
// With Config::external_bootstrap, Bootstrap requires a WAL and never completes one.
Status CreateMemberLog(const Config& config, Env& env, Clock& clock, const ClusterPlan& plan);

}  // namespace kvorum::server
