#include "features/join/service/drain.h"

#include <absl/strings/numbers.h>

#include <utility>

#include "base/strings.h"
#include "features/join/protocol/members.h"

namespace kvorum::join {
namespace {

// The cluster forgets a removed member's name, so the client needs the ID before anything changes.
DrainState IdentifyByName(const std::string& name, const server::MemberTable& table) {
  DrainState state{.refused = true,
                   .detail =
                       "no current member has this name or ID. If an earlier drain was "
                       "interrupted, it may have removed the member"};
  for (const auto& [id, member] : table.members) {
    if (name.empty() || member.name != name) continue;
    if (!state.refused)
      return {.refused = true, .detail = "several members have this name; use an ID"};
    state = {.id = id, .detail = "found " + Describe(member)};
  }
  return state;
}

// Returns why the other voters cannot do without `leaving`, or an empty string. A voter that has
// been silent adds no redundancy, so its removal needs only a quorum.
std::string FindWeakVoter(MemberId leaving, const LeaderView& view, const DrainFacts& facts) {
  if (view.health.IsSilent(leaving) && KeepsQuorum(view, leaving)) return "";
  for (const auto& [id, voter] : facts.voters) {
    const server::Unfit unfit = server::UnfitToVote(voter, facts.election_timeout);
    if (id == leaving || unfit < server::Unfit::kLagging) continue;
    return StrCat(Describe({.id = id, .name = voter.name}), " ", server::Explain(unfit, voter));
  }
  return "";
}

// Returns the progress of a learner that will be promoted, or an empty string if there is none.
std::string DescribeSuccessor(const LeaderView& view) {
  for (const auto& [id, member] : view.table.members) {
    if (!AwaitsPromotion(member)) continue;
    const std::string obstacle = view.health.PromotionObstacle(id);
    return StrCat("waiting for the promotion of ", Describe(member),
                  obstacle.empty() ? "" : ", which ", obstacle);
  }
  return "";
}

}  // namespace

DrainStep NextDrainStep(const std::string& member, const LeaderView& view,
                        const DrainFacts& facts) {
  using Action = DrainStep::Action;
  uint64_t number = 0;
  const MemberId id(absl::SimpleHexAtoi(member, &number) ? number : 0);
  if (view.table.removed.contains(id)) return {.state = {.id = id, .removed = true}};
  if (!view.table.members.contains(id)) return {.state = IdentifyByName(member, view.table)};
  const auto step = [id](Action action, std::string detail) {
    return DrainStep{.action = action, .state = {.id = id, .detail = std::move(detail)}};
  };
  const auto refuse = [id](const std::string& cause) {
    return DrainStep{
        .state = {.id = id,
                  .refused = true,
                  .detail = "the removal would lower the redundancy, because " + cause}};
  };
  if (view.table.members.at(id).is_learner) return step(Action::kRemove, "");
  if (view.draining != MemberId(0) && view.draining != id) {
    return step(Action::kNone, "waiting for the drain of member " + HexId(view.draining));
  }
  if (const std::string weak = FindWeakVoter(id, view, facts); !weak.empty()) return refuse(weak);
  // An even number of voters survives no more failures than one fewer.
  const size_t voters = VotersOf(view).size();
  const bool is_surplus = view.size == 0 ? voters % 2 == 0 : voters > view.size;
  const std::string successor = DescribeSuccessor(view);
  if (!is_surplus && successor.empty() && !facts.lack_of_spares.empty()) {
    return facts.leader_is_new && view.size != 0
               ? step(Action::kNone, "waiting for a spare to contact the new leader")
               : refuse(facts.lack_of_spares);
  }
  if (id == view.self && voters > 1) return step(Action::kMoveLeader, "moving the leadership");
  if (is_surplus) return step(Action::kRemove, "");
  return step(Action::kOpenPlace, successor.empty() ? "waiting for a spare to join" : successor);
}

}  // namespace kvorum::join
