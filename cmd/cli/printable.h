#pragma once
// Makes untrusted text safe to print on a terminal.

#include <string>
#include <string_view>

namespace kvorum::cli {

// Replaces control characters, other unprintable characters and invalid UTF-8 with Go's escapes,
// such as \n and \x1b.
std::string Printable(std::string_view text);

// Like Printable, for a table cell, in which different texts must look different. Returns "-" for
// an empty text. Above 80 bytes, it replaces the middle with "..." and appends a checksum.
std::string PrintableCell(std::string_view text);
// Like PrintableCell, for a key that readers may need to copy. It shortens only above 320 bytes.
std::string PrintableName(std::string_view text);

}  // namespace kvorum::cli
