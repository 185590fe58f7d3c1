#include "cmd/cli/display_width.h"

#include <locale.h>
#include <wchar.h>

#include <cstdint>
#include <utility>

#include "base/utf8.h"

namespace kvorum::cli {
namespace {

// Returns libc's width, or -1 if it lacks the character or a UTF-8 locale.
int WidthInLibc(uint32_t code) {
  static const locale_t utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  if (utf8 == nullptr) return -1;
  const locale_t previous = uselocale(utf8);
  const int width = wcwidth(static_cast<wchar_t>(code));
  uselocale(previous);
  return width;
}

// Minimal container images have no locale files, so this knows the main blocks.
size_t EstimatedWidth(uint32_t code) {
  constexpr std::pair<uint32_t, uint32_t> kWideBlocks[] = {
      {0x1100, 0x115f}, {0x2e80, 0xa4cf}, {0xac00, 0xd7a3},   {0xf900, 0xfaff},  {0xfe30, 0xfe6f},
      {0xff01, 0xff60}, {0xffe0, 0xffe6}, {0x1f300, 0x1faff}, {0x20000, 0x3fffd}};
  for (const auto& [first, last] : kWideBlocks) {
    if (code >= first && code <= last) return 2;
  }
  return (code >= 0x300 && code <= 0x36f) || (code >= 0xfe00 && code <= 0xfe0f) ? 0 : 1;
}

}  // namespace

size_t DisplayWidth(std::string_view text) {
  size_t columns = 0;
  while (!text.empty()) {
    const Rune rune = DecodeRune(text);
    text.remove_prefix(rune.bytes);
    const int width = rune.bytes == 1 ? 1 : WidthInLibc(rune.code);
    columns += width >= 0 ? static_cast<size_t>(width) : EstimatedWidth(rune.code);
  }
  return columns;
}

}  // namespace kvorum::cli
