#include "cmd/kvorumctl/status/member_links.h"

#include <absl/strings/str_join.h>

#include <algorithm>

#include "base/strings.h"
#include "cmd/kvorumctl/status/survey.h"

namespace kvorum::ctl {
namespace {

Status NoRouteError(const health::Member& member) {
  if (member.failures.empty()) return absl::UnavailableError("it has no usable client URL");
  const std::string causes =
      absl::StrJoin(member.failures, "; ", [](std::string* out, const health::Failure& failure) {
        StrAppend(out, failure.endpoint, ": ", failure.cause);
      });
  return std::ranges::any_of(member.failures, &health::Failure::running)
             ? absl::FailedPreconditionError(causes)
             : absl::UnavailableError(causes);
}

}  // namespace

StatusOr<std::vector<MemberLink>> LinkMembers(Client& client) {
  MemberRoutes routes;
  ASSIGN_OR_RETURN(const health::ClusterView view, SurveyCluster(client, &routes));
  if (view.members.empty()) return absl::UnavailableError("etcdserver: no leader");
  if (!view.list_error.empty()) {
    return absl::UnavailableError(StrCat("cannot list the members: ", view.list_error));
  }
  std::vector<MemberLink> links;
  for (const health::Member& member : view.members) {
    if (member.state) {
      links.push_back(
          {member.id, NameOf(member), std::make_unique<MemberRoute>(routes.at(member.id))});
    } else if (RoleOf(member) != health::Role::kUnstarted) {
      links.push_back({member.id, NameOf(member), NoRouteError(member)});
    }
  }
  return links;
}

}  // namespace kvorum::ctl
