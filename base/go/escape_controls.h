#pragma once
// Keeps untrusted text from controlling the terminal or the viewer that displays it.

#include <string>
#include <string_view>

namespace kvorum {

// Replaces control characters and invalid UTF-8 with Go's escapes, except the ASCII characters in
// `kept`.
std::string EscapeControls(std::string_view text, std::string_view kept = "");

}  // namespace kvorum
