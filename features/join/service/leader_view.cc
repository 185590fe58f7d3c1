#include "features/join/service/leader_view.h"

#include "features/join/protocol/members.h"

namespace kvorum::join {

std::vector<MemberId> VotersOf(const LeaderView& view) {
  std::vector<MemberId> voters;
  for (const auto& [id, member] : view.table.members) {
    if (!member.is_learner) voters.push_back(id);
  }
  return voters;
}

bool KeepsQuorum(const LeaderView& view, MemberId changed) {
  size_t voters = view.table.members.contains(changed) ? 0 : 1;
  size_t healthy = 0;
  for (const auto& [id, member] : view.table.members) {
    if (member.is_learner != (id == changed)) continue;
    ++voters;
    if (id == view.self || view.health.IsHealthy(id)) ++healthy;
  }
  return healthy >= Quorum(voters);
}

}  // namespace kvorum::join
