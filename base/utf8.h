#pragma once
// UTF-8 encoding and decoding according to RFC 3629, which excludes overlong forms, surrogates and
// code points above U+10FFFF.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum {

struct Rune {
  uint32_t code = 0;
  size_t bytes = 1;
  bool valid = false;
};

// Decodes the first character of `text`. If it is malformed, returns an invalid Rune of one byte.
// REQUIRES: `text` is not empty.
Rune DecodeRune(std::string_view text);

// Returns true if `text` is well-formed UTF-8 or empty.
bool IsUtf8(std::string_view text);

// Returns `text`, or its C escapes if it is not UTF-8, which a Protobuf string must be.
std::string Utf8OrEscaped(const std::string& text);

// Appends the UTF-8 encoding of `code`, which must be a valid code point.
void AppendRune(uint32_t code, std::string* out);

}  // namespace kvorum
