#pragma once
// Recognizes the characters that untrusted text must not pass to a terminal or a log viewer.

#include <cstdint>

namespace kvorum {

// Returns true for characters that control a terminal, end a line or reorder the text around them.
inline bool IsControlCharacter(uint32_t code) {
  return code < 0x20 || (code >= 0x7f && code <= 0x9f) || code == 0x61c || code == 0x200e ||
         code == 0x200f || (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
}

}  // namespace kvorum
