#pragma once
// DowngradeMonitor makes the leader end a downgrade once all members run the target release. In
// practice this is a downgrade from a later release to 3.7, because a kvorum member is never older.
//
// Step runs on the `timers` thread. Follows etcd server/etcdserver/version/monitor.go.

#include "base/clock.h"
#include "server/membership/membership.h"
#include "server/stages/job_stage.h"
#include "server/versions/version_monitor.h"

namespace kvorum::server {

// Returns true if the versions of all `servers` are known and match the downgrade's target.
bool IsDowngraded(const MemberVersions& servers, const Downgrade& downgrade);

class DowngradeMonitor final : public Job {
 public:
  // Checks every `interval`, or never if `interval` is not positive.
  DowngradeMonitor(const VersionMonitor::Deps& deps, Duration interval)
      : deps_(deps), interval_(interval) {}

  TimePoint Step(TimePoint now) override;

 private:
  const VersionMonitor::Deps deps_;
  const Duration interval_;
};

}  // namespace kvorum::server
