#include "features/audit/denied_target.h"

#include <google/protobuf/message.h>

#include <algorithm>
#include <memory>
#include <string_view>

#include "base/strings.h"
#include "base/types.h"
#include "base/url_credentials.h"
#include "features/audit/record.h"

namespace kvorum::audit {
namespace {

// Copies the field `field` of the message `request` to the record's field `name`.
struct TargetField {
  std::string_view request;
  const char* field;
  std::string_view name;
};

// Sample and Ask are missing, because they are streams, whose requests no observer receives.
constexpr TargetField kTargetFields[] = {
    {"AuditSearchRequest", "key", "key"},          {"AuthRoleGetRequest", "role", "role"},
    {"AuthUserGetRequest", "name", "target_user"}, {"DowngradeRequest", "version", "version"},
    {"DrainRequest", "member", "member"},          {"LeaseKeysRequest", "ID", "lease"},
    {"LeaseTimeToLiveRequest", "ID", "lease"},     {"MemberAddRequest", "peerURLs", "peer_urls"},
    {"MemberPromoteRequest", "ID", "member"},      {"MemberRemoveRequest", "ID", "member"},
    {"MemberUpdateRequest", "ID", "member"},       {"MemberUpdateRequest", "peerURLs", "peer_urls"},
    {"MoveLeaderRequest", "targetID", "member"},   {"UsageRequest", "prefix", "prefix"},
};

void AppendTarget(const google::protobuf::Message& request, const TargetField& target,
                  std::string* out) {
  using google::protobuf::FieldDescriptor;
  const FieldDescriptor* const field = request.GetDescriptor()->FindFieldByName(target.field);
  const google::protobuf::Reflection& values = *request.GetReflection();
  if (field->is_repeated()) {
    std::string urls;
    for (int i = 0; i < values.FieldSize(request, field) && urls.size() <= kMaxNameBytes; ++i) {
      StrAppend(&urls, i == 0 ? "" : ",",
                MaskUrlCredentials(values.GetRepeatedString(request, field, i)));
    }
    AppendNameField(out, target.name, urls);
  } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_UINT64) {
    AppendNameField(out, target.name, HexId(values.GetUInt64(request, field)));
  } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_INT64) {
    AppendLeaseField(out, values.GetInt64(request, field));
  } else {
    AppendNameField(out, target.name, values.GetString(request, field));
  }
}

}  // namespace

std::string DeniedTargetFields(const google::protobuf::MethodDescriptor& method,
                               const api::ByteBuffer& request) {
  const auto applies = [&method](const TargetField& target) {
    return target.request == method.input_type()->name();
  };
  if (std::ranges::none_of(kTargetFields, applies)) return "";
  const std::unique_ptr<google::protobuf::Message> parsed(
      google::protobuf::MessageFactory::generated_factory()
          ->GetPrototype(method.input_type())
          ->New());
  std::string fields;
  if (!api::Decode(request, parsed.get()).ok()) return fields;
  for (const TargetField& target : kTargetFields) {
    if (applies(target)) AppendTarget(*parsed, target, &fields);
  }
  return fields;
}

}  // namespace kvorum::audit
