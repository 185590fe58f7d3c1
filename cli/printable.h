#pragma once
// Makes untrusted text safe to print on a terminal.

#include <string>
#include <string_view>

namespace kvorum::cli {

// Replaces control characters, other unprintable characters and invalid UTF-8 with Go's escapes,
// such as \n and \x1b.
std::string Printable(std::string_view text);

// Like Printable, for a table cell: returns "-" for an empty text, and replaces the middle of a
// long one with "...".
std::string PrintableCell(std::string_view text);

}  // namespace kvorum::cli
