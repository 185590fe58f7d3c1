#include "features/join/newcomer/id_check.h"

#include <absl/strings/str_join.h>

#include "base/strings.h"
#include "features/join/protocol/members.h"

namespace kvorum::join {

std::optional<std::string> FindIdConflict(const View& view,
                                          const std::vector<server::MemberInfo>& members) {
  const State& self = view.self;
  const server::MemberInfo* const member = FindMember(members, self.id);
  if (member == nullptr) return std::nullopt;
  // A founder's entry has the URLs of the list, which may be other names of the advertised ones.
  if (member->name != self.name && !ShareUrl(member->peer_urls, self.peer_urls)) {
    return StrCat("belongs to the member at ", absl::StrJoin(member->peer_urls, ","));
  }
  if (self.phase == Phase::kDamaged) return "has joined the cluster since these files were written";
  // Only a running member publishes its client URLs. A learner may do so before it receives its
  // first entry, and no quorum has ever depended on it.
  if (member->client_urls.empty() || (self.phase == Phase::kPrepared && member->is_learner)) {
    return std::nullopt;
  }
  return "has already run in the cluster, but this member has no Raft log entries";
}

std::vector<server::MemberInfo> MissingWitnesses(const View& view,
                                                 const std::vector<server::MemberInfo>& members) {
  size_t voters = 1;  // A learner may have been promoted since.
  std::vector<server::MemberInfo> missing;
  for (const server::MemberInfo& member : members) {
    if (member.is_learner || member.id == view.self.id) continue;
    ++voters;
    const Response* const response = FirstResponse(view.responses, member.peer_urls);
    if (response == nullptr || response->sender.phase == Phase::kDamaged ||
        response->sender.replaying) {
      missing.push_back(member);
    }
  }
  if (missing.size() + 1 < Quorum(voters)) missing.clear();
  return missing;
}

}  // namespace kvorum::join
