#pragma once
// FirstProposalGate delays a member's first proposal until it is safe for every other member. The
// peer transport excludes etcd 3.4, but an etcd 3.5 leader would replicate the entry to a 3.4
// member, which then panics at every start. The checks at bootstrap
// (server/bootstrap/cluster_plan.h) miss members that start later.
//
// The member does not exit, because it may already be needed for the quorum. It logs the remedy and
// does not become ready until the obstacle is gone. A member that has published is not checked.
//
// Step runs on the `timers` thread. passed is thread-safe.

#include <atomic>
#include <functional>
#include <optional>
#include <string>

#include "base/clock.h"
#include "server/stages/job_stage.h"
#include "server/versions/version_monitor.h"

namespace kvorum::server {

class FirstProposalGate final : public Job {
 public:
  static constexpr Duration kInterval = std::chrono::milliseconds(10);
  static constexpr Duration kRetryInterval = std::chrono::seconds(2);

  struct Deps {
    // If true, the member founds a single-member cluster, and the check passes.
    bool alone = false;
    // If true, the releases of the reachable members were checked at bootstrap.
    bool joins = false;
    VersionMonitor::Deps members;
    // Returns false while a joining member's membership may be outdated.
    std::function<bool()> has_joined;
  };
  explicit FirstProposalGate(Deps deps);

  TimePoint Step(TimePoint now) override;

  bool passed() const { return passed_.load(); }

 private:
  TimePoint Pass();

  const Deps deps_;
  std::atomic<bool> passed_;

  // Used only by Step.
  VersionQuery query_;
  bool querying_ = false;
  std::string queried_at_;  // The cluster version when the last query began.
  std::optional<TimePoint> next_query_;
  std::optional<std::string> obstacle_;  // The result of the last query.
};

}  // namespace kvorum::server
