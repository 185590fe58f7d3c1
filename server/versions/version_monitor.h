#pragma once
// VersionMonitor maintains the cluster version, which is the lowest version of any member. The
// leader queries all members when it is elected and then every few seconds. It proposes a version
// if none is set or if all members have been upgraded. While a member is unreachable, an existing
// version is kept, and a missing one is set to the oldest supported version.
//
// A downgrade from 3.7 reaches only 3.6, so leaving 3.5 is irreversible. A cluster at 3.5 therefore
// stays there after its last etcd member is replaced, until the operator calls EndHold. A
// cluster at 3.6 stays there only for the time that DelayRaise has set.
//
// While a downgrade is enabled, the cluster version is lowered to its target so that members of
// that release can join. See downgrade_monitor.h for how a downgrade ends.
//
// Step runs on the `timers` thread. Follows etcd server/etcdserver/version/monitor.go.

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "server/calls/proposer.h"
#include "server/health/peer_view.h"
#include "server/membership/membership.h"
#include "server/stages/job_stage.h"
#include "server/stages/raft_loop.h"

namespace kvorum::server {

// The server version of each member, or nullopt for a member that did not respond.
using MemberVersions = std::map<MemberId, std::optional<std::string>>;

// Returns the version to set, such as "3.7.0", or nullopt to keep `current` (empty if unset).
std::optional<std::string> DecideClusterVersion(const std::string& current,
                                                const MemberVersions& servers,
                                                const Downgrade& downgrade);

// Returns the reason and the remedy if a member runs a release with which kvorum cannot share a
// cluster, or if an unreachable member may run etcd 3.4 and could receive kvorum's entries.
std::optional<std::string> FindReleaseObstacle(const std::string& current,
                                               const MemberVersions& servers);

class VersionMonitor final : public Job {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(4);

  // All pointers must outlive this.
  struct Deps {
    const Membership* membership = nullptr;
    const RaftLoop* raft = nullptr;
    Proposer* proposer = nullptr;
    PeerView* peers = nullptr;
  };
  explicit VersionMonitor(const Deps& deps) : deps_(deps) {}

  TimePoint Step(TimePoint now) override;

  // Keeps the cluster at version 3.6 until this member, as the leader, has seen only later releases
  // for `delay`. Another leader starts the delay again. Call it before the first Step.
  void DelayRaise(Duration delay) { raise_->delay = delay; }

  // Ends the hold at version 3.5 by proposing the lowest version of any member. Fails with
  // kUnhealthy if a member runs 3.5 or does not respond. Thread-safe, and works on any member.
  void EndHold(TimePoint deadline, ProposalWaiter* waiter) const;

  // QueryMembers queries the version of every member. `done` receives the results on the thread
  // that delivers the last response, or on the calling thread.
  using Done = std::function<void(const MemberVersions&)>;
  static void QueryMembers(const Deps& deps, const Done& done);

 private:
  // The pending callbacks share it with the monitor.
  struct DelayedRaise {
    // Returns true if the change from version `current` to `wanted` must wait.
    bool Defers(const std::string& current, const std::optional<std::string>& wanted,
                TimePoint now);

    Duration delay = Duration::zero();
    std::atomic<TimePoint> due = TimePoint::max();  // The maximum unless a raise is waiting.
  };

  static void Propose(const Deps& deps, const MemberVersions& versions, DelayedRaise& raise,
                      TimePoint now);

  const Deps deps_;
  const std::shared_ptr<DelayedRaise> raise_ = std::make_shared<DelayedRaise>();
};

// VersionQuery is QueryMembers for a job that polls. It is used by one thread.
class VersionQuery {
 public:
  // Starts a query unless one is running. Returns the result of each query once.
  std::optional<MemberVersions> Poll(const VersionMonitor::Deps& deps);

 private:
  PeerQuery query_;
};

}  // namespace kvorum::server
