#include "cli/printable.h"

#include "base/go/go_quote.h"
#include "base/utf8.h"

namespace kvorum::cli {

std::string Printable(std::string_view text) {
  std::string printable;
  while (!text.empty()) {
    const std::string_view character = text.substr(0, DecodeRune(text).bytes);
    text.remove_prefix(character.size());
    if (character == "\"" || character == "\\") {
      printable += character;
    } else {
      const std::string quoted = GoQuote(character);
      printable.append(quoted, 1, quoted.size() - 2);
    }
  }
  return printable;
}

std::string PrintableCell(std::string_view text) {
  constexpr size_t kMaxBytes = 80;
  constexpr size_t kEndBytes = 38;
  if (text.empty()) return "-";
  if (text.size() <= kMaxBytes) return Printable(text);
  return Printable(text.substr(0, kEndBytes)) + "..." +
         Printable(text.substr(text.size() - kEndBytes));
}

}  // namespace kvorum::cli
