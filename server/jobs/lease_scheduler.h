#pragma once
// LeaseScheduler does the leader's background work for leases. It proposes the revocation of
// expired leases, and checkpoints of the remaining TTL of long ones.
//
// Twice per second it collects up to 10,000 expired leases. At most 128 revocations are in flight,
// so that they do not delay client writes, and no more leases are collected until all have been
// proposed. If a revocation fails, the lessor reports the lease again. Checkpoints are proposed one
// entry at a time, with up to 1,000 leases each.
//
// Nothing is proposed if the raft loop has not ticked for three heartbeat intervals, because a
// stuck loop may have been deposed without noticing. A proposal is valid only in the term of its
// scan: a process that was suspended ticks before it learns of the new leader, which may have
// renewed the lease. (etcd forwards such a revocation to the new leader.)
//
// Step runs on the `timers` thread. Follows etcd server/lease/lessor.go runLoop and
// server/etcdserver/server.go revokeExpiredLeases.

#include <atomic>
#include <deque>
#include <functional>

#include "base/clock.h"
#include "base/types.h"
#include "server/calls/proposer.h"
#include "server/lease/lessor.h"
#include "server/stages/job_stage.h"
#include "server/stages/raft_loop.h"

namespace kvorum::server {

class LeaseScheduler final : public Job {
 public:
  // Maximum number of revocations in flight (16 in etcd).
  static constexpr size_t kMaxPendingRevokes = 128;
  // Maximum number of checkpoint entries per scan: half of etcd's leaseCheckpointRate.
  static constexpr size_t kCheckpointEntriesPerScan = 500;

  // All pointers must outlive this.
  struct Deps {
    MemberId self;
    Lessor* lessor = nullptr;
    const RaftLoop* raft = nullptr;
    Proposer* proposer = nullptr;
  };
  explicit LeaseScheduler(const Deps& deps) : deps_(deps) {}

  TimePoint Step(TimePoint now) override;

 private:
  void Scan(TimePoint now);
  void ProposeRevokes();
  void ProposeCheckpoints();
  void OnRevoked(LeaseId id, Error error);

  const Deps deps_;

  // Accessed only by the stage.
  TimePoint next_scan_ = TimePoint::min();
  std::deque<LeaseId> expired_;  // At most kLeaseExpiryScanMax.
  size_t checkpoint_entries_left_ = 0;
  Term term_;  // This member's term as the leader at the last scan.

  std::atomic<size_t> revokes_under_way_ = 0;
  std::atomic<bool> checkpoint_under_way_ = false;
};

}  // namespace kvorum::server
