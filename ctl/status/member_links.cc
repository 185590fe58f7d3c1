#include "ctl/status/member_links.h"

#include <utility>

#include "base/strings.h"
#include "ctl/status/survey.h"

namespace kvorum::ctl {

StatusOr<std::vector<MemberLink>> LinkMembers(Client& client) {
  ASSIGN_OR_RETURN(const diagnosis::ClusterView view, SurveyCluster(client));
  if (view.members.empty()) return absl::UnavailableError("etcdserver: no leader");
  if (!view.list_error.empty()) {
    return absl::UnavailableError(StrCat("cannot list the members: ", view.list_error));
  }
  std::vector<std::string> endpoints;
  for (const diagnosis::Member& member : view.members) {
    if (member.state) endpoints.push_back(member.endpoint);
  }
  Connections connections = client.ConnectAdvertised(endpoints);
  auto next = connections.begin();
  std::vector<MemberLink> links;
  for (const diagnosis::Member& member : view.members) {
    if (member.state) {
      links.push_back({member.id, NameOf(member), std::move(*next++)});
    } else if (RoleOf(member) != diagnosis::Role::kUnstarted) {
      const std::string cause =
          member.failures.empty() ? "it has no usable client URL" : member.failures.front().cause;
      links.push_back({member.id, NameOf(member), absl::UnavailableError(cause)});
    }
  }
  return links;
}

}  // namespace kvorum::ctl
