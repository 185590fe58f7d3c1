#pragma once
// VersionMonitor maintains the cluster version, which is the lowest version of any member. The
// leader queries all members when it is elected and then every few seconds. It proposes a version
// if none is set or if all members have been upgraded. While a member is unreachable, an existing
// version is kept, and a missing one is set to the oldest supported version.
//
// While a downgrade is enabled, the cluster version is lowered to its target so that members of
// that release can join. See downgrade_monitor.h for how a downgrade ends.
//
// Step runs on the `timers` thread. Follows etcd server/etcdserver/version/monitor.go.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "server/calls/proposer.h"
#include "server/membership/membership.h"
#include "server/peer/peers.h"
#include "server/stages/job_stage.h"
#include "server/stages/raft_loop.h"

namespace kvorum::server {

// The server version of each member, or nullopt for a member that did not respond.
using MemberVersions = std::map<MemberId, std::optional<std::string>>;

// Returns the version to set, such as "3.7.0", or nullopt to keep `current` (empty if unset).
std::optional<std::string> DecideClusterVersion(const std::string& current,
                                                const MemberVersions& servers,
                                                const Downgrade& downgrade);

class VersionMonitor final : public Job {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(4);

  // All pointers must outlive this. `peers` may be null if there are no peers.
  struct Deps {
    const Membership* membership = nullptr;
    const RaftLoop* raft = nullptr;
    Proposer* proposer = nullptr;
    Peers* peers = nullptr;
  };
  explicit VersionMonitor(const Deps& deps) : deps_(deps) {}

  TimePoint Step(TimePoint now) override;

  // QueryMembers queries the version of every member. `done` receives the results on the thread
  // that delivers the last response, or on the calling thread.
  using Done = std::function<void(const MemberVersions&)>;
  static void QueryMembers(const Deps& deps, Done done);

 private:
  // One query of all members. The pending callbacks own it.
  struct Round {
    absl::Mutex mutex;
    MemberVersions versions ABSL_GUARDED_BY(mutex);
    size_t missing ABSL_GUARDED_BY(mutex) = 0;
  };

  static void Propose(const Deps& deps, const MemberVersions& versions);

  const Deps deps_;
};

}  // namespace kvorum::server
