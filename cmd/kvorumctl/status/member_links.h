#pragma once
// Finds a route to every member, for commands that combine the local data of all members.

#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "cmd/kvorumctl/client/client.h"
#include "cmd/kvorumctl/client/member_route.h"

namespace kvorum::ctl {

struct MemberLink {
  MemberId id;
  std::string name;  // As NameOf returns it.
  // The error is FailedPrecondition if the member is running, but no route to it is possible.
  StatusOr<std::unique_ptr<MemberRoute>> route;

  // See MemberRoute::Call.
  Status Call(const std::string& method, const google::protobuf::Message& request,
              google::protobuf::Message* response, const CallOptions& options) const {
    RETURN_IF_ERROR(route.status());
    return (*route)->Call(method, request, response, options);
  }
};

// Logs in and finds the members as SurveyCluster does. Returns them sorted by name, without those
// that have never started. Fails if the member list is unknown.
StatusOr<std::vector<MemberLink>> LinkMembers(Client& client);

}  // namespace kvorum::ctl
