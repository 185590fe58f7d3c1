#pragma once
// Percent-encoding of URLs.

#include <string>
#include <string_view>

namespace kvorum::http {

// Returns the value of a hexadecimal digit, or -1 for any other character.
int HexDigit(char c);

// Decodes a percent-encoded path. Returns false if an escape is invalid.
bool PercentDecode(std::string_view text, std::string* decoded);

}  // namespace kvorum::http
