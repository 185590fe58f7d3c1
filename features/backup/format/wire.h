#pragma once
// Reads and writes Protobuf fields without message objects. This avoids an allocation per entry and
// Protobuf's limit of 2 GiB, and keeps the bytes of the fields that a caller does not change.

#include <cstdint>
#include <string>
#include <string_view>

#include "base/varint.h"

namespace kvorum::backup::wire {

enum Type : uint8_t { kVarint, kFixed64, kBytes, kStartGroup, kEndGroup, kFixed32 };

constexpr uint64_t Tag(uint64_t number, Type type) { return number << 3 | type; }

struct Field {
  uint64_t tag = 0;
  uint64_t number = 0;       // The value of a varint field.
  std::string_view bytes;    // The value of a length-delimited field.
  std::string_view encoded;  // The whole field, including its tag.
};

// Consumes one field, or one whole group, from `in`. Returns false if it is malformed. Like Go, and
// therefore like server/lenient_protobuf.h, it accepts padded varints and groups of any depth.
inline bool ReadField(std::string_view* in, Field* field) {
  const char* const begin = in->data();
  uint64_t open_groups = 0;
  do {
    uint64_t tag = 0;
    uint64_t size = 0;
    if (!ReadVarint(in, &tag) || tag >> 3 == 0) return false;
    if (open_groups == 0) field->tag = tag;
    switch (tag & 7) {
      case kVarint:
        if (!ReadVarint(in, &field->number)) return false;
        break;
      case kFixed64:
        size = 8;
        break;
      case kFixed32:
        size = 4;
        break;
      case kBytes:
        if (!ReadVarint(in, &size)) return false;
        break;
      case kStartGroup:
        ++open_groups;
        break;
      case kEndGroup:
        if (open_groups-- == 0) return false;
        break;
      default:
        return false;
    }
    if (size > in->size()) return false;
    field->bytes = {in->data(), size};
    in->remove_prefix(size);
  } while (open_groups > 0);
  field->encoded = {begin, in->data()};
  return true;
}

// Calls `visit` with each field of `message`. Returns false at the first malformed field.
template <typename Visit>
[[nodiscard]] bool ForEachField(std::string_view message, const Visit& visit) {
  for (Field field; !message.empty(); visit(field)) {
    if (!ReadField(&message, &field)) return false;
  }
  return true;
}

// Appends a tag, and a value or a length. Like proto3, it omits the field if `number` is 0.
inline void AppendNonZero(std::string* out, uint64_t tag, uint64_t number) {
  if (number == 0) return;
  AppendVarint(out, tag);
  AppendVarint(out, number);
}

}  // namespace kvorum::backup::wire
