#include "server/peer/responses.h"

#include <utility>

#include <nlohmann/json.hpp>

#include "base/json_string.h"
#include "base/serialize.h"
#include "base/strings.h"
#include "proto/lease.pb.h"
#include "proto/rpc.pb.h"
#include "server/error_text.h"

namespace kvorum::server::peer {
namespace {

// etcd's status 500 carries no cause. kvorum adds the cause in this header, which etcd ignores.
constexpr char kPromoteErrorHeader[] = "X-Kvorum-Error";
constexpr Error kReportedPromoteErrors[] = {Error::kUserEmpty,
                                            Error::kUserNotFound,
                                            Error::kPermissionDenied,
                                            Error::kInvalidAuthToken,
                                            Error::kAuthOldRevision,
                                            Error::kMemberNotEnoughStarted,
                                            Error::kTooManyRequests,
                                            Error::kNoLeader,
                                            Error::kLeaderChanged,
                                            Error::kDiskStalled,
                                            Error::kDiskExhausted,
                                            Error::kStopped,
                                            Error::kTimeout,
                                            Error::kTimeoutDueToLeaderFail,
                                            Error::kTimeoutDueToConnectionLost,
                                            Error::kTimeoutWaitAppliedIndex};

http::Reply ProtobufReply(const google::protobuf::MessageLite& message) {
  std::optional<std::string> body = TrySerialize(message);
  if (!body) return http::TextReply(500, "the response exceeds 2 GiB");
  return {.headers = {{"Content-Type", "application/protobuf"}}, .body = *std::move(body)};
}

// `otherwise` is the HTTP status for errors that have no specific one.
http::Reply LeaseErrorReply(Error error, int otherwise) {
  int status = otherwise;
  if (error == Error::kLeaseNotFound) status = 404;
  if (error == Error::kTimeoutWaitAppliedIndex) status = 408;
  return http::TextReply(status, TextOf(error));
}

}  // namespace

std::string MembersJson(const std::vector<MemberInfo>& members) {
  if (members.empty()) return "null\n";
  std::string json = "[";
  for (const MemberInfo& member : members) {
    if (json.size() > 1) json.push_back(',');
    json += EncodeMemberJson(member);
  }
  return json + "]\n";
}

http::Reply PromoteReply(const Response<std::vector<MemberInfo>>& result) {
  switch (result.error) {
    case Error::kOk:
      return {.headers = {{"Content-Type", "application/json"}}, .body = MembersJson(result.value)};
    case Error::kMemberNotFound:
      return http::TextReply(404, TextOf(result.error));
    case Error::kMemberNotLearner:
    case Error::kLearnerNotReady:
      return http::TextReply(412, TextOf(result.error));
    default:
      return {.status = 500,
              .headers = {{"Content-Type", "application/json"},
                          {kPromoteErrorHeader, std::string(TextOf(result.error))}},
              .body = R"({"message":"Internal Server Error"})"};
  }
}

Error PromoteFailureOf(const http::Reply& reply) {
  const std::string* const text = http::FindHeader(reply.headers, kPromoteErrorHeader);
  for (const Error error : kReportedPromoteErrors) {
    if (text != nullptr && *text == TextOf(error)) return error;
  }
  return Error::kNotLeader;
}

std::string VersionsJson(const Versions& versions) {
  const std::string cluster = versions.cluster.empty() ? "not_decided" : versions.cluster;
  const std::string storage = versions.storage.empty() ? "unknown" : versions.storage;
  return StrCat("{\"etcdserver\":", GoJsonString(versions.server),
                ",\"etcdcluster\":", GoJsonString(cluster), ",\"storage\":", GoJsonString(storage),
                "}");
}

std::string SpaceJson(const SpaceReport& report) {
  return nlohmann::json{{"dbSize", report.size_bytes},
                        {"dbSizeInUse", report.in_use_bytes},
                        {"dbSizeQuota", report.quota_bytes},
                        {"raftAppliedIndex", report.applied.value()},
                        {SpaceReport::kReclaimsSpaceKey, report.reclaims_space}}
      .dump();
}

std::optional<Revision> ParseHashKvRequest(std::string_view json) {
  const auto request = nlohmann::json::parse(json.begin(), json.end(), nullptr, false);
  if (request.is_null()) return Revision(0);
  if (!request.is_object()) return std::nullopt;
  const auto revision = request.find("revision");
  if (revision == request.end() || revision->is_null()) return Revision(0);
  if (!revision->is_number_integer()) return std::nullopt;
  if (revision->is_number_unsigned() && revision->get<uint64_t>() > INT64_MAX) return std::nullopt;
  return Revision(revision->get<int64_t>());
}

// Omits fields whose value is zero.
std::string HashKvJson(const HashKvResult& result) {
  std::string json = "{\"header\":{";
  if (result.revision != 0) StrAppend(&json, "\"revision\":", result.revision);
  json += "}";
  if (result.hash != 0) StrAppend(&json, ",\"hash\":", result.hash);
  if (result.compact_revision != 0) {
    StrAppend(&json, ",\"compact_revision\":", result.compact_revision);
  }
  if (result.hash_revision != 0) StrAppend(&json, ",\"hash_revision\":", result.hash_revision);
  return json + "}";
}

std::optional<LeaseId> ParseRenewRequest(const std::string& body) {
  etcdserverpb::LeaseKeepAliveRequest request;
  if (!request.ParseFromString(body)) return std::nullopt;
  return LeaseId(request.id());
}

http::Reply RenewReply(LeaseId id, const Response<int64_t>& result) {
  if (result.error != Error::kOk) return RenewErrorReply(result.error);
  etcdserverpb::LeaseKeepAliveResponse response;
  response.set_id(id.value());
  response.set_ttl(result.value);
  return ProtobufReply(response);
}

http::Reply RenewErrorReply(Error error) { return LeaseErrorReply(error, 400); }

std::optional<LeaseRequest> ParseTimeToLiveRequest(const std::string& body) {
  leasepb::LeaseInternalRequest request;
  if (!request.ParseFromString(body) || !request.has_leasetimetoliverequest()) return std::nullopt;
  return LeaseRequest{.id = LeaseId(request.leasetimetoliverequest().id()),
                      .keys = request.leasetimetoliverequest().keys()};
}

http::Reply TimeToLiveReply(LeaseId id, const Response<LeaseTtl>& result) {
  if (result.error != Error::kOk) return LeaseErrorReply(result.error, 500);
  leasepb::LeaseInternalResponse response;
  auto& lease = *response.mutable_leasetimetoliveresponse();
  lease.mutable_header();
  lease.set_id(id.value());
  lease.set_ttl(result.value.ttl_seconds);
  lease.set_grantedttl(result.value.granted_ttl_seconds);
  for (const std::string& key : result.value.keys) lease.add_keys(key);
  return ProtobufReply(response);
}

}  // namespace kvorum::server::peer
