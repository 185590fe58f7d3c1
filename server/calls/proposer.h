#pragma once
// Proposer performs admission control for writes. It checks, in the order that clients observe:
// a stalled disk, quota, request kind, disk space, apply backlog, memory and request size. An
// admitted request gets an ID, is serialized once, is registered in the wait list and is queued for
// the raft loop.
//
// With Config::reclaims_space, a Kubernetes compaction claim (server/apply/compaction_claim.h) is
// exempt from the quota, the NOSPACE alarm, the disk space reserve and the memory limit, like the
// compaction that the API server sends only after it.
//
// Follows etcd server/etcdserver/v3_server.go and api/v3rpc/quota.go.

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/clock.h"
#include "proto/raft_internal.pb.h"
#include "server/alarm/alarm_store.h"
#include "server/apply/quota.h"
#include "server/auth/auth_store.h"
#include "server/config.h"
#include "server/extension/extensions.h"
#include "server/memory_limit.h"
#include "server/space/disk_space_guard.h"
#include "server/stages/apply_stage.h"
#include "server/stages/raft_loop.h"
#include "server/wait/internal_call.h"
#include "server/wait/request_id.h"
#include "server/wait/wait_list.h"

namespace kvorum::server {

class ReplicatedState;

// New requests are rejected while more than this many committed entries wait to be applied.
inline constexpr uint64_t kMaxApplyLag = 5000;
// The corresponding limit for lease revocations under the PriorityRequest feature gate. It is
// higher because they free space.
inline constexpr uint64_t kMaxPriorityApplyLag = 10000;
// A member exempts at most one compaction claim per interval, which limits the growth of a full
// database. An API server sends one every five minutes.
inline constexpr Duration kClaimExemptionInterval = std::chrono::seconds(1);
// A claim suspends at most this many NOSPACE alarms. Clients can activate any number of them.
inline constexpr size_t kMaxSuspendedAlarms = 64;

class Proposer {
 public:
  // All pointers must outlive this object.
  struct Deps {
    const Config* config = nullptr;
    MemberId self;
    const Clock* clock = nullptr;
    const Quota* quota = nullptr;
    const AlarmStore* alarms = nullptr;
    const AuthStore* auth = nullptr;
    RequestIdGenerator* request_ids = nullptr;
    WaitList* wait_list = nullptr;
    RaftLoop* raft = nullptr;
    ApplyStage* apply = nullptr;
    DiskSpaceGuard* space_guard = nullptr;
    MemoryLimit* memory = nullptr;
    const Extensions* extensions = nullptr;
    ReplicatedState* state = nullptr;
  };
  explicit Proposer(const Deps& deps) : deps_(deps) {}

  // Proposes a client's request; see Server::Propose. Thread-safe.
  void Propose(std::unique_ptr<etcdserverpb::InternalRaftRequest> request, TimePoint deadline,
               ProposalWaiter* waiter);
  // Rejects a client's malformed request; see Server::Refuse. Thread-safe.
  void Refuse(const etcdserverpb::InternalRaftRequest& request, Error malformed, TimePoint deadline,
              ProposalWaiter* waiter);
  // Proposes an internal request. Only its size is checked. Thread-safe.
  void ProposeInternal(etcdserverpb::InternalRaftRequest request, OnDone done);
  // Like ProposeInternal, for a request that only the leader of `term` may propose. If leadership
  // has changed, it fails with kNotLeader instead of being forwarded. Thread-safe.
  void ProposeAsLeader(Term term, etcdserverpb::InternalRaftRequest request, OnDone done);
  // Raises this member's NOSPACE alarm, unless a NOSPACE alarm is active, and makes the requests in
  // `ids` wait until it is applied. Apply stage only.
  void RaiseNoSpace(const std::vector<uint64_t>& ids);

 private:
  // Returns true if the request exceeds the quota. In that case it raises the NOSPACE alarm and
  // then fails `waiter` with kNoSpace.
  bool RefusedForSpace(const etcdserverpb::InternalRaftRequest& request, RequestKind kind,
                       TimePoint deadline, ProposalWaiter* waiter);
  // Returns true if `request` is a compaction claim that may have an exemption now.
  bool TakeClaimExemption(const etcdserverpb::InternalRaftRequest& request);
  struct SubmitOptions {
    Error error_override = Error::kOk;  // If not kOk, replaces the result that the waiter receives.
    Term required_leader_term{0};       // See Proposal::required_leader_term.
    bool suspend_no_space = false;      // See EnqueueWithoutAlarm.
  };
  void Submit(etcdserverpb::InternalRaftRequest& request, RequestKind kind, TimePoint deadline,
              ProposalWaiter* waiter, const SubmitOptions& how);
  // Passes the proposal to the raft loop, or fails its waiter and returns false.
  bool Enqueue(Proposal proposal, const SubmitOptions& how);
  // Queues the proposal between entries that deactivate the NOSPACE alarms and entries that
  // activate them again. Every etcd release applies that sequence alike, and no other write fits
  // into it. If its end is lost, the next write that exceeds a quota raises the alarm.
  bool EnqueueWithoutAlarm(Proposal proposal);
  bool Overloaded(const etcdserverpb::InternalRaftRequest& request) const;
  // Returns the current time plus the server's request timeout.
  TimePoint LatestDeadline() const;

  const Deps deps_;
  std::atomic<TimePoint> next_claim_exemption_{TimePoint::min()};
};

}  // namespace kvorum::server
