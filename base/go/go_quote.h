#pragma once
// Quotes text for error messages as Go does.

#include <string>
#include <string_view>

namespace kvorum {

// Implements Go's %q: adds double quotes, and escapes unprintable characters as \n, \x01, \u00a0
// and so on.
std::string GoQuote(std::string_view text);

// Quotes a byte as the errors of Go's JSON package do: in single quotes, as the code point with
// that value.
std::string GoQuoteByte(unsigned char c);

}  // namespace kvorum
