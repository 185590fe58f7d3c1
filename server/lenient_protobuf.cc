#include "server/lenient_protobuf.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/unknown_field_set.h>
#include <google/protobuf/wire_format.h>

#include <cstdint>
#include <limits>
#include <string>
#include <vector>

namespace kvorum::server {
namespace {

using google::protobuf::io::CodedInputStream;
using Wire = google::protobuf::internal::WireFormatLite;

// The limit of Go's protobuf.
constexpr int kMaxNestedMessages = 10'000;

CodedInputStream StreamOf(std::string_view data) {
  return CodedInputStream(reinterpret_cast<const uint8_t*>(data.data()),
                          static_cast<int>(data.size()));
}

bool ParseDeep(std::string_view data, google::protobuf::Message* message) {
  CodedInputStream in = StreamOf(data);
  in.SetRecursionLimit(kMaxNestedMessages);
  return message->ParseFromCodedStream(&in) && in.ConsumedEntireMessage();
}

struct WireField {
  int number = 0;
  Wire::WireType type = Wire::WIRETYPE_VARINT;
  uint64_t scalar = 0;
  std::string_view bytes;
};

// Reads one tag and its value from `in`, a stream over `data`. Group markers have no value.
bool ReadWireField(std::string_view data, CodedInputStream& in, WireField* field) {
  uint64_t tag = 0;
  if (!in.ReadVarint64(&tag) || tag >> 3 == 0) return false;
  if (tag >> 3 > std::numeric_limits<int32_t>::max()) return false;
  field->number = static_cast<int>(tag >> 3);
  field->type = static_cast<Wire::WireType>(tag & 7);
  switch (field->type) {
    case Wire::WIRETYPE_VARINT:
      return in.ReadVarint64(&field->scalar);
    case Wire::WIRETYPE_FIXED64:
      return in.Skip(8);
    case Wire::WIRETYPE_FIXED32:
      return in.Skip(4);
    case Wire::WIRETYPE_LENGTH_DELIMITED:
      if (!in.ReadVarint64(&field->scalar) || field->scalar > data.size()) return false;
      field->bytes = data.substr(in.CurrentPosition(), field->scalar);
      return in.Skip(static_cast<int>(field->scalar));
    case Wire::WIRETYPE_START_GROUP:
    case Wire::WIRETYPE_END_GROUP:
      return true;
  }
  return false;
}

// Re-encodes the known fields of `data`. etcd's messages have no groups, packed or fixed-width
// fields, so every known field is a varint or length-delimited.
bool CopyKnownFields(std::string_view data, const google::protobuf::Descriptor& type, int depth,
                     std::string* out) {
  if (depth > kMaxNestedMessages) return false;
  CodedInputStream in = StreamOf(data);
  google::protobuf::UnknownFieldSet known;
  std::vector<int> open_groups;
  for (WireField field; static_cast<size_t>(in.CurrentPosition()) < data.size();) {
    if (!ReadWireField(data, in, &field)) return false;
    if (field.type == Wire::WIRETYPE_START_GROUP) open_groups.push_back(field.number);
    if (field.type == Wire::WIRETYPE_END_GROUP) {
      if (open_groups.empty() || open_groups.back() != field.number) return false;
      open_groups.pop_back();
    }
    const google::protobuf::FieldDescriptor* const declared = type.FindFieldByNumber(field.number);
    if (!open_groups.empty() || declared == nullptr ||
        google::protobuf::internal::WireFormat::WireTypeForField(declared) != field.type) {
      continue;
    }
    if (field.type == Wire::WIRETYPE_VARINT) {
      known.AddVarint(field.number, field.scalar);
    } else if (declared->message_type() == nullptr) {
      known.AddLengthDelimited(field.number, std::string(field.bytes));
    } else {
      std::string nested;
      if (!CopyKnownFields(field.bytes, *declared->message_type(), depth + 1, &nested)) {
        return false;
      }
      known.AddLengthDelimited(field.number, nested);
    }
  }
  return open_groups.empty() && known.SerializeToString(out);
}

bool MergeScalar(const WireField& field, google::protobuf::Message* message) {
  google::protobuf::UnknownFieldSet one;
  one.AddVarint(field.number, field.scalar);
  std::string bytes;
  return one.SerializeToString(&bytes) && message->MergeFromString(bytes);
}

// Merges the output of CopyKnownFields by reflection, which does not require strings to be UTF-8.
bool MergeWithAnyText(std::string_view data, google::protobuf::Message* message) {
  const google::protobuf::Reflection& fields = *message->GetReflection();
  CodedInputStream in = StreamOf(data);
  for (WireField field; static_cast<size_t>(in.CurrentPosition()) < data.size();) {
    if (!ReadWireField(data, in, &field)) return false;
    const auto* const declared = message->GetDescriptor()->FindFieldByNumber(field.number);
    if (field.type == Wire::WIRETYPE_VARINT) {
      if (!MergeScalar(field, message)) return false;
    } else if (declared->message_type() != nullptr) {
      auto* const nested = declared->is_repeated() ? fields.AddMessage(message, declared)
                                                   : fields.MutableMessage(message, declared);
      if (!MergeWithAnyText(field.bytes, nested)) return false;
    } else if (declared->is_repeated()) {
      fields.AddString(message, declared, std::string(field.bytes));
    } else {
      fields.SetString(message, declared, std::string(field.bytes));
    }
  }
  return true;
}

}  // namespace

bool ParseLeniently(std::string_view data, google::protobuf::Message* message) {
  if (ParseDeep(data, message)) return true;
  std::string known;
  if (!CopyKnownFields(data, *message->GetDescriptor(), 0, &known)) return false;
  if (ParseDeep(known, message)) return true;
  // etcd up to 3.6 accepts names of users and roles that are not UTF-8.
  message->Clear();
  return MergeWithAnyText(known, message);
}

bool HasField(std::string_view data, bool (*matches)(int number)) {
  CodedInputStream in = StreamOf(data);
  for (WireField field; ReadWireField(data, in, &field);) {
    if (matches(field.number)) return true;
  }
  return false;
}

}  // namespace kvorum::server
