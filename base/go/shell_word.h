#pragma once
// Quotes text for the commands that messages advise.

#include <string>
#include <string_view>

namespace kvorum {

// Returns `word` as printable text that a shell reads as that one word. Control characters and
// invalid UTF-8 need the $'...' of bash, zsh and ksh. REQUIRES: `word` has no zero byte.
std::string ShellWord(std::string_view word);

}  // namespace kvorum
