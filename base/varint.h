#pragma once
// Protobuf varints: seven bits per byte, least significant first, with a continuation bit on top.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum {

inline constexpr size_t kMaxVarintBytes = 10;

// Returns the number of bytes that AppendVarint writes for `value`.
inline size_t VarintSize(uint64_t value) {
  size_t bytes = 1;
  for (; value >= 0x80; value >>= 7) ++bytes;
  return bytes;
}

inline void AppendVarint(std::string* out, uint64_t value) {
  while (value >= 0x80) {
    out->push_back(static_cast<char>(value | 0x80));
    value >>= 7;
  }
  out->push_back(static_cast<char>(value));
}

// Consumes a varint from the front of `in`. Returns false and leaves `in` unchanged on failure.
// Bits beyond the 64th are discarded.
inline bool ReadVarint(std::string_view* in, uint64_t* out) {
  uint64_t value = 0;
  for (size_t i = 0; i < in->size() && i < kMaxVarintBytes; ++i) {
    const auto byte = static_cast<uint8_t>((*in)[i]);
    value |= static_cast<uint64_t>(byte & 0x7f) << (7 * i);
    if (byte < 0x80) {
      in->remove_prefix(i + 1);
      *out = value;
      return true;
    }
  }
  return false;
}

}  // namespace kvorum
