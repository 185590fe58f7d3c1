#include "server/versions/downgrade_monitor.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/log/log.h"

namespace kvorum::server {
namespace {

void EndDowngrade(Proposer& proposer, const std::string& version) {
  LOG_INFO("the cluster has been downgraded", {"cluster-version", version});
  etcdserverpb::InternalRaftRequest request;
  request.mutable_downgrade_info_set();
  proposer.ProposeInternal(std::move(request), [](Error error) {
    if (error == Error::kOk || error == Error::kStopped) return;
    LOG_WARN("failed to cancel downgrade", {"error", TextOf(error)});
  });
}

}  // namespace

bool IsDowngraded(const MemberVersions& servers, const Downgrade& downgrade) {
  const std::optional<int> target = ParseMinorVersion(downgrade.target_version);
  return downgrade.enabled && target.has_value() &&
         std::all_of(servers.begin(), servers.end(), [&](const auto& server) {
           return server.second && ParseMinorVersion(*server.second) == target;
         });
}

TimePoint DowngradeMonitor::Step(TimePoint now) {
  if (interval_ <= Duration::zero()) return TimePoint::max();
  const Downgrade downgrade = deps_.membership->downgrade();
  if (deps_.raft->is_leader() && downgrade.enabled) {
    VersionMonitor::QueryMembers(
        deps_, [proposer = deps_.proposer, downgrade](const MemberVersions& servers) {
          if (IsDowngraded(servers, downgrade)) EndDowngrade(*proposer, downgrade.target_version);
        });
  }
  return now + interval_;
}

}  // namespace kvorum::server
