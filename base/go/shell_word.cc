#include "base/go/shell_word.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>

#include <algorithm>

#include "base/go/go_quote.h"
#include "base/strings.h"

namespace kvorum {

std::string ShellWord(std::string_view word) {
  const auto is_plain = [](char c) {
    return absl::ascii_isalnum(c) ||
           std::string_view("+,-./:=@_").find(c) != std::string_view::npos;
  };
  // zsh expands a word that begins with '='.
  if (!word.empty() && word.front() != '=' && std::ranges::all_of(word, is_plain)) {
    return std::string(word);
  }
  const std::string escaped = absl::StrReplaceAll(ToAbsl(word), {{"\"", "\\\""}, {"\\", "\\\\"}});
  const bool is_printable = GoQuote(word) == StrCat("\"", escaped, "\"");
  if (is_printable) {
    // fish treats a backslash as an escape even in single quotes.
    return StrCat("'", absl::StrReplaceAll(ToAbsl(word), {{"'", R"('\'')"}, {"\\", R"('\\')"}}),
                  "'");
  }
  // This text has no quote, so it stays one word even in a shell that lacks the syntax.
  std::string quoted = "$'";
  for (const char c : word) {
    if (is_plain(c)) {
      quoted += c;
    } else {
      const auto byte = static_cast<unsigned char>(c);
      StrAppend(&quoted, "\\", byte >> 6, (byte >> 3) & 7, byte & 7);
    }
  }
  return quoted + "'";
}

}  // namespace kvorum
