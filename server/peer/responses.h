#pragma once
// Server-side wire formats of the non-Raft peer requests and responses: JSON as Go encodes it,
// protobuf, and etcd's status codes and texts. All functions are pure. The parsers return nullopt
// for invalid input.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "net/http/message.h"
#include "server/errors.h"
#include "server/peer/handler.h"

namespace kvorum::server::peer {

std::string MembersJson(const std::vector<MemberInfo>& members);
http::Reply PromoteReply(const Response<std::vector<MemberInfo>>& result);
// Returns the cause of a PromoteReply with status 500. If the reply names none, returns kNotLeader,
// which directs the client to the leader, where it gets the actual result.
Error PromoteFailureOf(const http::Reply& reply);
std::string VersionsJson(const Versions& versions);
std::string SpaceJson(const SpaceReport& report);

std::optional<Revision> ParseHashKvRequest(std::string_view json);
std::string HashKvJson(const HashKvResult& result);

std::optional<LeaseId> ParseRenewRequest(const std::string& body);
http::Reply RenewReply(LeaseId id, const Response<int64_t>& result);
http::Reply RenewErrorReply(Error error);

struct LeaseRequest {
  LeaseId id;
  bool keys;
};
std::optional<LeaseRequest> ParseTimeToLiveRequest(const std::string& body);
http::Reply TimeToLiveReply(LeaseId id, const Response<LeaseTtl>& result);

}  // namespace kvorum::server::peer
