#include "server/versions/first_proposal_gate.h"

#include <utility>

#include "base/log/log.h"
#include "server/version.h"

namespace kvorum::server {
namespace {

// The name is no evidence, because the initial entries of a cluster contain it.
bool HasPublishedClientUrls(const Membership& membership) {
  const std::optional<MemberInfo> self = membership.Find(membership.self());
  return self && !self->client_urls.empty();
}

}  // namespace

FirstProposalGate::FirstProposalGate(Deps deps)
    : deps_(std::move(deps)),
      passed_(deps_.alone || HasPublishedClientUrls(*deps_.members.membership)) {}

TimePoint FirstProposalGate::Step(TimePoint now) {
  const Membership& membership = *deps_.members.membership;
  if (passed() || HasPublishedClientUrls(membership)) return Pass();
  if (!deps_.has_joined()) return now + kInterval;
  const std::string version = membership.cluster_version();
  if (deps_.joins && ParseMinorVersion(version) >= ParseMinorVersion(kOldestPeerVersion)) {
    return Pass();
  }
  if (!next_query_) next_query_ = now + kRetryInterval;
  if (!querying_) {
    if (version == queried_at_ && now < *next_query_) return now + kInterval;
    querying_ = true;
    queried_at_ = version;
  }
  const std::optional<MemberVersions> versions = query_.Poll(deps_.members);
  if (!versions) return now + kInterval;
  querying_ = false;
  next_query_ = now + kRetryInterval;
  std::optional<std::string> obstacle = FindReleaseObstacle(queried_at_, *versions);
  // A cluster version shows that a quorum has started, and that the initial members are known.
  if (!obstacle && !queried_at_.empty()) return Pass();
  if (obstacle && obstacle != obstacle_) {
    LOG_ERROR("this member does not serve until the other members run supported releases",
              {"error", *obstacle});
  }
  obstacle_ = std::move(obstacle);
  return now + kInterval;
}

TimePoint FirstProposalGate::Pass() {
  passed_.store(true);
  return TimePoint::max();
}

}  // namespace kvorum::server
