#include "cmd/cli/printable.h"

#include <absl/strings/str_replace.h>

#include "base/crc32c.h"
#include "base/go/go_quote.h"
#include "base/strings.h"
#include "base/utf8.h"

namespace kvorum::cli {
namespace {

// Returns the start of the character that contains the byte at `offset`.
size_t CharacterStart(std::string_view text, size_t offset) {
  for (int i = 0; i < 3 && (static_cast<unsigned char>(text[offset]) & 0xc0) == 0x80; ++i) --offset;
  return offset;
}

// Unlike Printable, this distinguishes an escape from the same text, and a space from padding.
std::string Unambiguous(std::string_view text) {
  std::string cell = Printable(absl::StrReplaceAll(ToAbsl(text), {{"\\", "\\\\"}}));
  if (cell.ends_with(' ')) cell.replace(cell.size() - 1, 1, "\\x20");
  return cell;
}

std::string CellText(std::string_view text, size_t max_bytes) {
  constexpr size_t kEndBytes = 33;
  if (text.empty()) return "-";
  if (text.size() <= max_bytes) return Unambiguous(text);
  return StrCat(Unambiguous(text.substr(0, CharacterStart(text, kEndBytes))), "...",
                Unambiguous(text.substr(CharacterStart(text, text.size() - kEndBytes))), " #",
                absl::Hex(Crc32c(0, text), absl::kZeroPad8));
}

}  // namespace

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

std::string PrintableCell(std::string_view text) { return CellText(text, 80); }

std::string PrintableName(std::string_view text) { return CellText(text, 320); }

}  // namespace kvorum::cli
