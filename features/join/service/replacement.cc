#include "features/join/service/replacement.h"

#include <algorithm>
#include <functional>
#include <limits>

#include "features/join/protocol/members.h"

namespace kvorum::join {

bool IsDead(const LeaderView& view, MemberId id) {
  // A voter that has stopped since its last request no longer waits.
  const bool stop_waits =
      view.waits_to_stop == view.self || view.health.IsHealthy(view.waits_to_stop);
  if (view.dead_samples > 0 && stop_waits && view.health.IsSilent(id)) return true;
  return view.dead_samples > 0 && view.health.SilentSamples(id) >= view.dead_samples;
}

std::vector<MemberId> DeadVoters(const LeaderView& view) {
  std::vector<MemberId> dead = VotersOf(view);
  std::erase_if(dead, [&view](MemberId id) { return !IsDead(view, id); });
  std::ranges::stable_sort(dead, std::greater(),
                           [&view](MemberId id) { return view.health.SilentSamples(id); });
  return dead;
}

const server::MemberInfo* FindDeadLearner(const LeaderView& view) {
  for (const auto& [id, member] : view.table.members) {
    if (AwaitsPromotion(member) && IsDead(view, id) &&
        view.health.SilentSamples(id) >= view.startup_samples) {
      return &member;
    }
  }
  return nullptr;
}

const server::MemberInfo* FindSuccessor(const LeaderView& view) {
  for (const auto& [id, member] : view.table.members) {
    if (AwaitsPromotion(member) && view.health.IsHealthy(id)) return &member;
  }
  return nullptr;
}

bool NeedsSuccessor(const LeaderView& view) {
  return view.draining != MemberId(0) || !DeadVoters(view).empty();
}

// One place opens beyond the size, however many voters need a successor.
size_t OpenPlaces(const LeaderView& view) {
  if (view.size == 0) return std::numeric_limits<size_t>::max();
  const size_t voters = VotersOf(view).size();
  if (voters < view.size) return view.size - voters;
  return voters == view.size && NeedsSuccessor(view) ? 1 : 0;
}

bool HasPlaceForNewcomer(const LeaderView& view) {
  const auto waiting = std::ranges::count_if(
      view.table.members, [](const auto& entry) { return AwaitsPromotion(entry.second); });
  return static_cast<size_t>(waiting) < OpenPlaces(view);
}

// Promotions never lead to more than one voter beyond the size. A larger cluster has a wrong size
// in its flags, and its dead voters have no successors.
std::optional<server::MemberInfo> NextRemoval(const LeaderView& view) {
  std::vector<MemberId> dead = DeadVoters(view);
  std::erase(dead, view.draining);  // As a replaced member, it could join again.
  if (dead.empty() || VotersOf(view).size() - 1 != view.size || !KeepsQuorum(view, dead.front())) {
    return std::nullopt;
  }
  return view.table.members.at(dead.front());
}

}  // namespace kvorum::join
