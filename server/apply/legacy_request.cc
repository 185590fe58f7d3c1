#include "server/apply/legacy_request.h"

#include <absl/strings/match.h>
#include <absl/strings/numbers.h>
#include <absl/strings/strip.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

#include <string>

#include "base/go/go_quote.h"
#include "base/log/log.h"
#include "base/strings.h"
#include "server/member.h"

namespace kvorum::server {
namespace {

using google::protobuf::internal::WireFormatLite;

// The relevant fields of etcdserverpb.Request.
struct LegacyRequest {
  uint64_t id = 0;     // Field 1.
  std::string method;  // Field 2.
  std::string path;    // Field 3.
  std::string value;   // Field 4.
};

bool ReadField(uint32_t tag, google::protobuf::io::CodedInputStream* in, LegacyRequest* request) {
  constexpr auto kText = WireFormatLite::WIRETYPE_LENGTH_DELIMITED;
  switch (tag) {
    case WireFormatLite::MakeTag(1, WireFormatLite::WIRETYPE_VARINT):
      return in->ReadVarint64(&request->id);
    case WireFormatLite::MakeTag(2, kText):
      return WireFormatLite::ReadBytes(in, &request->method);
    case WireFormatLite::MakeTag(3, kText):
      return WireFormatLite::ReadBytes(in, &request->path);
    case WireFormatLite::MakeTag(4, kText):
      return WireFormatLite::ReadBytes(in, &request->value);
    default:
      return WireFormatLite::SkipField(in, tag);
  }
}

// Returns true for the v2 methods that were written to the Raft log. Other data rarely matches.
bool IsMethod(std::string_view text) {
  return text == "PUT" || text == "POST" || text == "DELETE" || text == "QGET" || text == "SYNC";
}

std::optional<LegacyRequest> ReadLegacy(std::string_view data) {
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(data.data()),
                                            static_cast<int>(data.size()));
  LegacyRequest request;
  while (const uint32_t tag = in.ReadTag()) {
    if (!ReadField(tag, &in, &request)) return std::nullopt;
  }
  if (!in.ConsumedEntireMessage() || !IsMethod(request.method)) return std::nullopt;
  return request;
}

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

std::string Describe(const LegacyRequest& request) {
  return StrCat("RequestV2{ID:", request.id, " Method:", GoQuote(request.method),
                " Path:", GoQuote(request.path), "}");
}

}  // namespace

std::optional<etcdserverpb::InternalRaftRequest> ParseLegacyRequest(std::string_view data) {
  const std::optional<LegacyRequest> legacy = ReadLegacy(data);
  if (!legacy) return std::nullopt;
  etcdserverpb::InternalRaftRequest request;
  request.mutable_header()->set_id(legacy->id);
  const std::optional<MemberId> id = MemberOfPath(legacy->path);
  const StatusOr<MemberInfo> member = ParseMemberJson(legacy->value);
  if (legacy->method == "PUT" && legacy->path == "/0/version") {
    request.mutable_cluster_version_set()->set_ver(legacy->value);
  } else if (legacy->method == "PUT" && id && member.ok()) {
    SetAttributes(*id, *member, request.mutable_cluster_member_attr_set());
  } else {
    LOG_INFO("dropping legacy v2 WAL request", {"request", Describe(*legacy)});
    request.mutable_downgrade_version_test();
  }
  return request;
}

}  // namespace kvorum::server
