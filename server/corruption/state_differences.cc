#include "server/corruption/state_differences.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "base/strings.h"

namespace kvorum::server {

void StateDifferences::Add(MemberId peer, std::string_view aspect, Difference difference) {
  const auto [it, added] = by_peer_[peer].try_emplace(std::string(aspect), difference);
  if (added) return;
  it->second.position = std::max(it->second.position, difference.position);
  if (!difference.outvoted.empty()) it->second.outvoted = std::move(difference.outvoted);
}

void StateDifferences::Resolve(MemberId peer, std::string_view aspect, uint64_t position) {
  const auto aspects = by_peer_.find(peer);
  if (aspects == by_peer_.end()) return;
  const auto it = aspects->second.find(aspect);
  if (it == aspects->second.end() || it->second.position > position) return;
  aspects->second.erase(it);
  if (aspects->second.empty()) by_peer_.erase(aspects);
}

void StateDifferences::Publish(const std::vector<MemberInfo>& members) {
  std::erase_if(by_peer_, [&members](const auto& entry) {
    return std::ranges::find(members, entry.first, &MemberInfo::id) == members.end();
  });
  if (by_peer_.empty()) {
    if (std::exchange(published_, "").empty()) return;
    conditions_.Clear(ConditionType::kStateDiverged);
    LOG_INFO("the members' states no longer differ", {"local-member-id", HexId(self_)});
    return;
  }
  std::set<MemberId> outvoted;
  std::vector<std::string> clauses;
  for (const auto& [peer, aspects] : by_peer_) {
    std::vector<std::string> evidence;
    for (const auto& [aspect, difference] : aspects) {
      evidence.push_back(difference.evidence);
      outvoted.insert(difference.outvoted.begin(), difference.outvoted.end());
    }
    clauses.push_back(StrCat("member ", HexId(peer), " (", absl::StrJoin(evidence, ", "), ")"));
  }
  std::vector<std::string> ids;
  for (const MemberId id : outvoted) ids.push_back(HexId(id));
  const std::string detail =
      StrCat("Member ", HexId(self_), " differs from ", absl::StrJoin(clauses, " and "), "; ",
             ids.empty() ? "no majority shows which is right"
                         : "the majority disagrees with " + absl::StrJoin(ids, " and "),
             ".");
  if (std::exchange(published_, detail) == detail) return;
  conditions_.Raise({.type = ConditionType::kStateDiverged,
                     .subject = "",
                     .members = {outvoted.begin(), outvoted.end()},
                     .detail = detail});
  LOG_ERROR("the members' states have diverged", {"local-member-id", HexId(self_)},
            {"diverged-member-ids", ids}, {"detail", detail},
            {"advice",
             "save a snapshot of every member before replacing any, because each may hold "
             "acknowledged writes that the others lack; see docs/corruption.md#diverged-members"});
}

}  // namespace kvorum::server
