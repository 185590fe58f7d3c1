#include "base/json_string.h"

#include <cstdint>

#include "base/control_character.h"
#include "base/strings.h"
#include "base/utf8.h"

namespace kvorum {
namespace {

constexpr uint32_t kReplacementCharacter = 0xfffd;

// Returns the two-character escape for `code`, or an empty string if `dialect` has none.
std::string_view ShortJsonEscape(uint32_t code, JsonDialect dialect) {
  switch (code) {
    case '"':
      return "\\\"";
    case '\\':
      return "\\\\";
    case '\n':
      return "\\n";
    case '\r':
      return "\\r";
    case '\t':
      return "\\t";
    case '\b':
      return dialect == JsonDialect::kZap ? "" : "\\b";
    case '\f':
      return dialect == JsonDialect::kZap ? "" : "\\f";
    default:
      return {};
  }
}

bool NeedsUnicodeEscape(uint32_t code, JsonDialect dialect) {
  if (code < 0x20) return true;
  // zap passes these through, but people read the log in terminals. A parser sees no difference.
  if (dialect == JsonDialect::kZap) return IsControlCharacter(code);
  // These characters are unsafe inside HTML or JavaScript.
  return dialect == JsonDialect::kGo &&
         (code == '<' || code == '>' || code == '&' || code == 0x2028 || code == 0x2029);
}

void AppendUnicodeEscape(std::string* out, uint32_t code) {
  StrAppend(out, "\\u", absl::Hex(code, absl::kZeroPad4));
}

}  // namespace

void AppendJsonString(std::string* out, std::string_view text, JsonDialect dialect) {
  out->push_back('"');
  while (!text.empty()) {
    const Rune rune = DecodeRune(text);
    const std::string_view escape = ShortJsonEscape(rune.code, dialect);
    if (!rune.valid && dialect == JsonDialect::kProtobuf) {
      AppendRune(kReplacementCharacter, out);
    } else if (!rune.valid) {
      AppendUnicodeEscape(out, kReplacementCharacter);
    } else if (!escape.empty()) {
      out->append(escape);
    } else if (NeedsUnicodeEscape(rune.code, dialect)) {
      AppendUnicodeEscape(out, rune.code);
    } else if (rune.bytes == 1) {
      out->push_back(text.front());  // Faster than append for the common case.
    } else {
      out->append(text.substr(0, rune.bytes));
    }
    text.remove_prefix(rune.bytes);
  }
  out->push_back('"');
}

std::string GoJsonString(std::string_view text) {
  std::string out;
  AppendJsonString(&out, text, JsonDialect::kGo);
  return out;
}

std::string GoJsonArray(const std::vector<std::string>& texts) {
  std::string out = "[";
  for (const std::string& text : texts) {
    if (out.size() > 1) out.push_back(',');
    AppendJsonString(&out, text, JsonDialect::kGo);
  }
  return out + "]";
}

}  // namespace kvorum
