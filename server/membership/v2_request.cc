#include "server/membership/v2_request.h"

#include <google/protobuf/unknown_field_set.h>

namespace kvorum::server {
namespace {

using google::protobuf::UnknownField;

enum V2Field {
  kV2Id = 1,
  kV2Method = 2,
  kV2Path = 3,
  kV2Value = 4,
  kV2Directory = 5,
  kV2PreviousValue = 6,
  kV2PreviousIndex = 7,
  kV2PreviousExists = 8,
  kV2Expiration = 9,
  kV2Recursive = 12,
  kV2Time = 15,
};

void ReadV2Number(int field, uint64_t number, V2Request* request) {
  if (field == kV2Id) request->id = number;
  if (field == kV2Directory) request->directory = number != 0;
  if (field == kV2Recursive) request->recursive = number != 0;
  if (field == kV2Expiration) request->expiration_ns = static_cast<int64_t>(number);
  if (field == kV2Time) request->time_ns = static_cast<int64_t>(number);
  if (field == kV2PreviousIndex && number != 0) request->conditional = true;
  // etcd ignores this field in a DELETE, but sets it when it removes a user or a role.
  if (field == kV2PreviousExists && request->method != "DELETE") request->conditional = true;
}

void ReadV2Text(int field, std::string_view text, V2Request* request) {
  if (field == kV2Method) request->method = text;
  if (field == kV2Path) request->path = text;
  if (field == kV2Value) request->value = text;
  if (field == kV2PreviousValue && !text.empty()) request->conditional = true;
}

std::optional<V2Request> ReadV2Fields(std::string_view data) {
  google::protobuf::UnknownFieldSet fields;
  if (!fields.ParseFromString(std::string(data))) return std::nullopt;
  V2Request request;
  for (int i = 0; i < fields.field_count(); ++i) {
    const UnknownField& field = fields.field(i);
    if (field.type() == UnknownField::TYPE_VARINT) {
      ReadV2Number(field.number(), field.varint(), &request);
    } else if (field.type() == UnknownField::TYPE_LENGTH_DELIMITED) {
      ReadV2Text(field.number(), field.length_delimited(), &request);
    }
  }
  return request;
}

bool IsV2Method(std::string_view text) {
  return text == "PUT" || text == "POST" || text == "DELETE" || text == "QGET" || text == "SYNC";
}

}  // namespace

std::optional<V2Request> ParseV2Request(std::string_view entry) {
  // Fields are written in order. v3 requests begin with a later field, so they are not parsed here.
  constexpr char kIdTag = kV2Id << 3;
  constexpr char kMethodTag = kV2Method << 3 | 2;
  if (!entry.starts_with(kIdTag) && !entry.starts_with(kMethodTag)) return std::nullopt;
  std::optional<V2Request> request = ReadV2Fields(entry);
  // An InternalRaftRequest can wrap the request, in the field that is the method's otherwise.
  if (request && !IsV2Method(request->method)) request = ReadV2Fields(request->method);
  if (!request || !IsV2Method(request->method)) return std::nullopt;
  return request;
}

}  // namespace kvorum::server
