#include "features/join/newcomer/cluster_match.h"

#include <algorithm>
#include <set>

#include "features/join/protocol/members.h"

namespace kvorum::join {

bool IsOwnCluster(const View& view, ClusterId cluster,
                  const std::vector<server::MemberInfo>& members) {
  if (view.known_cluster == cluster) return true;
  if (view.known_cluster != ClusterId(0) && view.self.phase == Phase::kDamaged) return false;

  std::set<MemberId> listed;  // The members of the cluster that the list names.
  const auto mark_listed = [&](const std::vector<std::string>& urls) {
    bool found = false;
    for (const server::MemberInfo& member : members) {
      if (!ShareUrl(member.peer_urls, urls)) continue;
      listed.insert(member.id);
      found = true;
    }
    return found;
  };
  size_t inside = 0;
  size_t outside = 0;
  bool has_own_entry = mark_listed(view.self.peer_urls);
  for (const auto& [name, urls] : view.list) {
    const bool is_member = mark_listed(urls);
    if (name == view.self.name || ShareUrl(urls, view.self.peer_urls)) {
      has_own_entry = has_own_entry || is_member;
      continue;
    }
    // The list may use another name for a member's address.
    const Response* const response = FirstResponse(view.responses, urls);
    const bool responded = response != nullptr && response->sender.cluster == cluster;
    // The other listed hosts of such a cluster may have been replaced long ago.
    if (responded && response->sender.size != 0 && view.self.size != 0) return true;
    if (responded) listed.insert(response->sender.id);
    ++(is_member || responded ? inside : outside);
  }
  if (outside == 0) return true;
  if (inside + (has_own_entry ? 1 : 0) > outside) return true;
  // The cluster is growing, and the members outside it are about to join as well.
  return inside > 0 && !members.empty() &&
         std::ranges::all_of(
             members, [&](const server::MemberInfo& member) { return listed.contains(member.id); });
}

}  // namespace kvorum::join
