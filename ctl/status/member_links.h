#pragma once
// Connects to every member, for commands that combine the local data of all members.

#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "ctl/client/client.h"

namespace kvorum::ctl {

struct MemberLink {
  MemberId id;
  std::string name;  // As NameOf returns it.
  StatusOr<std::unique_ptr<Connection>> connection;

  // Like Connection::Call, but fails if the response is from another member.
  template <typename Response>
  Status Call(const std::string& method, const google::protobuf::MessageLite& request,
              Response* response, const CallOptions& options) const {
    RETURN_IF_ERROR(connection.status());
    RETURN_IF_ERROR((*connection)->Call(method, request, response, options));
    if (MemberId(response->header().member_id()) == id) return absl::OkStatus();
    return absl::UnavailableError("its endpoint leads to another member");
  }
};

// Logs in and finds the members as SurveyCluster does. Returns them sorted by name, without those
// that have never started. Fails if the member list is unknown.
StatusOr<std::vector<MemberLink>> LinkMembers(Client& client);

}  // namespace kvorum::ctl
