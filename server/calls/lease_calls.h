#pragma once
// LeaseCalls serves the lease requests that are not Raft proposals: KeepAlive and TimeToLive. Only
// the leader tracks expiry times, so other members forward both requests to it. A client's request
// is retried until its deadline while there is no leader, the leader is unreachable or changes, or
// a new leader has not yet promoted its lessor.
//
// A renewal takes these steps:
//   1. Check that this member leads, and that a quorum has recently echoed a heartbeat.
//      Otherwise, wait for a ReadIndex round.
//   2. Wait until the committed entries are applied. With the FastLeaseKeepAlive gate, only an
//      unknown lease needs this.
//   3. If the lease has expired, wait for its revocation.
//   4. If the lease has a checkpointed remaining TTL, clear it through Raft.
//   5. Renew the lease in the lessor.
//
// A leader can be deposed without knowing it. Its successor extends every lease by one election
// timeout, which covers the renewals that are acknowledged up to that long after the last echoed
// heartbeat was sent. The successor may also have granted new leases, so a lease is reported as
// missing, and TimeToLive is answered, only after a round that began after the request arrived.
//
// Follows etcd server/etcdserver/v3_server.go LeaseRenew, LeaseTimeToLive.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "server/calls/proposer.h"
#include "server/lease/lessor.h"
#include "server/membership/membership.h"
#include "server/peer/peers.h"
#include "server/server.h"
#include "server/stages/apply_stage.h"
#include "server/stages/delayed_calls.h"
#include "server/stages/raft_loop.h"
#include "server/wait/read_index.h"

namespace kvorum::server {

class LeaseCalls {
 public:
  // Maximum time that a request waits for committed entries to be applied.
  static constexpr Duration kApplyWait = std::chrono::seconds(1);
  // Interval between attempts to reach the leader.
  static constexpr Duration kForwardInterval = std::chrono::milliseconds(50);

  // All pointers must outlive this object.
  struct Deps {
    const Clock* clock = nullptr;
    Lessor* lessor = nullptr;
    const RaftLoop* raft = nullptr;
    const ApplyStage* apply = nullptr;
    Proposer* proposer = nullptr;
    std::function<void(TimePoint deadline, Waiter* waiter, ReadIndexQueue::Until)> join_read_round;
    std::function<bool(std::function<void()> work)> run_on_read_pool;
    bool fast_keep_alive = true;  // The FastLeaseKeepAlive feature gate.
    Duration election_timeout{0};
    // Used to forward requests to the leader.
    const Membership* membership = nullptr;
    Peers* peers = nullptr;  // Null if there are no peers.
    DelayedCalls* delayed = nullptr;
  };
  explicit LeaseCalls(Deps deps) : deps_(std::move(deps)) {}

  // Implement Server::LeaseRenew and Server::LeaseTimeToLive. Thread-safe.
  void Renew(LeaseId id, TimePoint deadline, LeaseRenewWaiter* waiter);
  void TimeToLive(LeaseId id, bool with_keys, TimePoint deadline, LeaseTimeToLiveWaiter* waiter);
  // Serve requests that a peer forwarded to this member as the leader. They are never forwarded
  // again or retried.
  void RenewHere(LeaseId id, TimePoint deadline, LeaseRenewWaiter* waiter);
  void TimeToLiveHere(LeaseId id, bool with_keys, LeaseTimeToLiveWaiter* waiter);

 private:
  // The state of a renewal in progress, copied from callback to callback.
  struct Renewal {
    LeaseId id;
    LeaseRenewWaiter* waiter;
    TimePoint deadline;
    bool may_retry = false;     // False for a peer's request, which the peer retries.
    bool applied = false;       // Has waited until the lessor is up to date.
    bool checkpointed = false;  // Has tried to clear the lease's checkpoint.
  };
  // A TimeToLive request that this member serves.
  struct Lookup {
    LeaseId id;
    bool with_keys;
    LeaseTimeToLiveWaiter* waiter;
    std::optional<TimePoint> retry_until;  // Unset for a peer's request.
  };
  // A client's request, as far as is needed to retry it.
  struct ClientRequest {
    TimePoint deadline;
    Waiter* waiter;
    std::function<void()> restart;
  };
  struct Forwarded {
    MemberId leader;
    ClientRequest request;
  };

  bool ServesLocally() const { return deps_.raft->is_leader() || deps_.peers == nullptr; }
  bool ApplyIsBehind() const { return deps_.apply->applied() < deps_.raft->committed(); }
  // A removed member confirms nothing, because its leader may be a former member too.
  bool IsRemoved() const { return deps_.raft->facts().removed; }
  bool HasStopped() const { return deps_.delayed->closed() || IsRemoved(); }
  Error NotLeader() const;
  ClientRequest RenewRequest(LeaseId id, TimePoint deadline, LeaseRenewWaiter* waiter);
  ClientRequest TimeToLiveRequest(LeaseId id, bool with_keys, TimePoint deadline,
                                  LeaseTimeToLiveWaiter* waiter);
  // Restarts `request` after kForwardInterval, or fails it if that would exceed its deadline.
  void Retry(ClientRequest request);

  // Calls `send` with the leader's URLs, and `take` with the response. The waiter keeps its initial
  // result if the lease does not exist.
  template <typename T, typename Send, typename Take>
  void Forward(ClientRequest request, Send send, Take take);
  // Registers a forwarded request and returns its key in `forwarded_`.
  uint64_t Track(Forwarded forwarded);
  // Unregisters a forwarded request. Returns nullopt if it has already been restarted.
  std::optional<ClientRequest> Untrack(uint64_t attempt);
  // Restarts the requests that wait for a former leader, which may never respond.
  void CheckForwarded();

  // Returns true if a renewal that arrives at `now` needs no ReadIndex round.
  bool MayRenewUnconfirmed(TimePoint now) const;

  void StartRenewal(const Renewal& renewal);
  void Continue(Renewal renewal);
  void WaitApplied(Renewal renewal);
  void WaitRevoked(Renewal renewal);
  void ClearCheckpoint(Renewal renewal);
  void Finish(const Renewal& renewal, Error error, int64_t ttl_seconds = 0);

  void StartLookup(const Lookup& lookup);
  void FindLease(const Lookup& lookup);
  void Finish(const Lookup& lookup, Error error);

  // Calls `done` once this member has applied all entries that the cluster has committed, or with
  // an error after kApplyWait.
  void WhenApplied(std::function<void(Error)> done);

  const Deps deps_;

  absl::Mutex mutex_;
  std::map<uint64_t, Forwarded> forwarded_ ABSL_GUARDED_BY(mutex_);
  uint64_t last_attempt_ ABSL_GUARDED_BY(mutex_) = 0;
  bool check_scheduled_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::server
