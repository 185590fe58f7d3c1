#pragma once
// Measures text in the columns of a terminal.

#include <cstddef>
#include <string_view>

namespace kvorum::cli {

// Counts two columns for a wide character, such as CJK and emoji, and none for a combining mark.
// The result does not depend on the user's locale. REQUIRES: `text` is printable UTF-8.
size_t DisplayWidth(std::string_view text);

}  // namespace kvorum::cli
