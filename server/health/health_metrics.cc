#include "server/health/health_metrics.h"

#include <algorithm>
#include <string>

namespace kvorum::server {

void CollectHealth(const Conditions& conditions, MemberId self,
                   const std::vector<MemberInfo>& members, metrics::Samples* samples) {
  const std::vector<Condition> active = conditions.Active();
  for (const ConditionType type : ConditionTypes()) {
    if (HasOwnMetric(type)) continue;
    samples->AddGauge("kvorum_health_condition", "1 while this member detects the condition.",
                      std::ranges::count(active, type, &Condition::type) > 0 ? 1 : 0,
                      {{"condition", ConditionName(type)}});
  }
  for (const MemberInfo& member : members) {
    if (member.id == self) continue;
    const std::string id = HexId(member.id);
    samples->AddGauge(
        "kvorum_peer_unreachable", "1 while this member has no working connection to the peer.",
        conditions.Has(ConditionType::kPeerUnreachable, id) ? 1 : 0, {{"server_id", id}});
  }
  samples->AddGauge(
      "kvorum_cluster_voters", "The number of voting members.",
      static_cast<double>(std::ranges::count(members, false, &MemberInfo::is_learner)));
}

}  // namespace kvorum::server
