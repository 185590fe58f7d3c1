#include "base/go/escape_controls.h"

#include "base/control_character.h"
#include "base/go/go_quote.h"
#include "base/utf8.h"

namespace kvorum {

std::string EscapeControls(std::string_view text, std::string_view kept) {
  std::string escaped;
  while (!text.empty()) {
    const Rune rune = DecodeRune(text);
    const std::string_view character = text.substr(0, rune.bytes);
    text.remove_prefix(rune.bytes);
    if ((rune.valid && !IsControlCharacter(rune.code)) ||
        kept.find(character) != std::string_view::npos) {
      escaped += character;
    } else {
      const std::string quoted = GoQuote(character);
      escaped.append(quoted, 1, quoted.size() - 2);
    }
  }
  return escaped;
}

}  // namespace kvorum
