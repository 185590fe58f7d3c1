#include "server/apply/legacy_request.h"

#include <absl/strings/numbers.h>
#include <absl/strings/strip.h>

#include <string>

#include "base/go/go_quote.h"
#include "base/log/log.h"
#include "base/release.h"
#include "base/strings.h"
#include "server/member.h"

namespace kvorum::server {
namespace {

// Extracts the member ID from a path such as "/0/members/8e9e05c52164694d/attributes".
std::optional<MemberId> MemberOfPath(absl::string_view path) {
  uint64_t id = 0;
  const bool is_member = absl::ConsumePrefix(&path, "/0/members/") &&
                         absl::ConsumeSuffix(&path, "/attributes") &&
                         absl::SimpleHexAtoi(path, &id);
  return is_member ? std::optional(MemberId(id)) : std::nullopt;
}

void SetAttributes(MemberId id, const MemberInfo& member,
                   membershippb::ClusterMemberAttrSetRequest* request) {
  request->set_member_id(id.value());
  request->mutable_member_attributes()->set_name(member.name);
  for (const std::string& url : member.client_urls) {
    request->mutable_member_attributes()->add_client_urls(url);
  }
}

std::string Describe(const V2Request& request) {
  return StrCat("RequestV2{ID:", request.id, " Method:", GoQuote(request.method),
                " Path:", GoQuote(request.path), "}");
}

}  // namespace

etcdserverpb::InternalRaftRequest ConvertV2Request(const V2Request& v2) {
  etcdserverpb::InternalRaftRequest request;
  request.mutable_header()->set_id(v2.id);
  const std::optional<MemberId> id = MemberOfPath(v2.path);
  const StatusOr<MemberInfo> member = ParseMemberJson(v2.value);
  if (v2.method == "PUT" && v2.path == "/0/version") {
    request.mutable_cluster_version_set()->set_ver(v2.value);
  } else if (v2.method == "PUT" && id && member.ok()) {
    SetAttributes(*id, *member, request.mutable_cluster_member_attr_set());
  } else {
    if (v2.method != "QGET" && v2.method != "SYNC") {
      LOG_INFO("dropping legacy v2 WAL request", {"request", Describe(v2)});
    }
    request.mutable_downgrade_version_test();
  }
  return request;
}

std::optional<etcdserverpb::InternalRaftRequest> ParseLegacyRequest(std::string_view data) {
  const std::optional<V2Request> v2 = ParseV2Request(data);
  if (!v2) return std::nullopt;
  return ConvertV2Request(*v2);
}

bool IsV2RequestWithoutData(std::string_view data) {
  const std::optional<V2Request> v2 = ParseV2Request(data);
  if (!v2) return false;
  if (v2->method != "PUT") return v2->method == "QGET";
  if (v2->path == "/0/version") return ParseRelease(v2->value).has_value();
  return MemberOfPath(v2->path) && ParseMemberJson(v2->value).ok();
}

}  // namespace kvorum::server
