#include "features/join/service/stop.h"

#include <algorithm>
#include <functional>

#include "features/join/protocol/members.h"

namespace kvorum::join {
namespace {

std::set<MemberId> VoterIdsOf(const State& state) {
  std::set<MemberId> voters;
  for (const server::MemberInfo& member : state.members) {
    if (!member.is_learner) voters.insert(member.id);
  }
  return voters;
}

// Returns the number of other voters that run, and whose state satisfies `counts`. A server without
// --auto-join reports no state, and always counts.
size_t CountRunningVoters(const State& self, const Responses& responses,
                          const std::function<bool(const State&)>& counts) {
  const auto is_counted = [&](const server::MemberInfo& member) {
    if (member.is_learner || member.id == self.id) return false;
    return std::ranges::any_of(member.peer_urls, [&](const std::string& url) {
      const auto found = responses.find(url);
      if (found == responses.end()) return false;
      if (!found->second.ok()) return absl::IsUnimplemented(found->second.status());
      const State& state = found->second->sender;
      return state.phase == Phase::kRunning && state.id == member.id && counts(state);
    });
  };
  return static_cast<size_t>(std::ranges::count_if(self.members, is_counted));
}

}  // namespace

bool QuorumStays(const State& self, const Responses& responses) {
  const std::set<MemberId> voters = VoterIdsOf(self);
  // A voter that has not applied the latest removal yet would need a larger quorum.
  const auto stays = [&voters](const State& state) {
    return !state.stopping && state.leader != MemberId(0) && VoterIdsOf(state) == voters;
  };
  return CountRunningVoters(self, responses, stays) >= Quorum(voters.size());
}

bool MayReplaceVoter(const State& self, const std::set<std::string>& successors,
                     const Responses& responses) {
  const std::set<MemberId> voters = VoterIdsOf(self);
  // A voter that reports State::stopping may still withdraw that.
  const size_t running = 1 + CountRunningVoters(self, responses, [](const State&) { return true; });
  if (running < Quorum(voters.size())) return false;
  return std::ranges::any_of(successors, [&](const std::string& url) {
    const Response* const response = FirstResponse(responses, {url});
    if (response == nullptr || !response->same_token) return false;
    // After its promotion, the successor counts until the stopped voter has been removed.
    return !voters.contains(response->sender.id) || voters.size() == self.size + 1;
  });
}

}  // namespace kvorum::join
