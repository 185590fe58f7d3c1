#include "base/go/url_escape.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>

#include <algorithm>

#include "base/go/go_quote.h"
#include "base/strings.h"

namespace kvorum {
namespace {

// Returns the characters that `part` allows besides letters, digits and "-_.~".
std::string_view PunctuationOf(UrlPart part) {
  switch (part) {
    case UrlPart::kUserinfo:
      return "$&+,;=";
    case UrlPart::kHost:
    case UrlPart::kZone:
      return "!$&'()*+,;=:[]<>\"";
    case UrlPart::kPath:
      return "$&+,/:;=@";
    case UrlPart::kFragment:
      return "$&+,/:;=?@!()*";
  }
  return "";
}

bool IsAmong(char c, std::string_view all) { return all.find(c) != std::string_view::npos; }

bool IsLiteral(char c, UrlPart part) {
  return absl::ascii_isalnum(c) || IsAmong(c, "-_.~") || IsAmong(c, PunctuationOf(part));
}

// A host may escape only non-ASCII bytes, and a zone only spaces and the characters of a host.
bool MayBeEscaped(char c, UrlPart part) {
  if (c == '%') return true;
  if (part == UrlPart::kHost) return !absl::ascii_isascii(c);
  return part != UrlPart::kZone || c == ' ' || IsLiteral(c, part);
}

}  // namespace

StatusOr<std::string> UnescapeUrlPart(std::string_view text, UrlPart part) {
  const bool in_host = part == UrlPart::kHost || part == UrlPart::kZone;
  std::string decoded;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      if (in_host && absl::ascii_isascii(text[i]) && !IsLiteral(text[i], part)) {
        return absl::InvalidArgumentError(
            StrCat("invalid character ", GoQuote(text.substr(i, 1)), " in host name"));
      }
      decoded += text[i];
      continue;
    }
    const std::string_view escape = text.substr(i, 3);
    const bool complete =
        escape.size() == 3 && absl::ascii_isxdigit(escape[1]) && absl::ascii_isxdigit(escape[2]);
    if (complete)
      decoded += static_cast<char>(std::stoi(std::string(escape.substr(1)), nullptr, 16));
    if (!complete || !MayBeEscaped(decoded.back(), part)) {
      return absl::InvalidArgumentError("invalid URL escape " + GoQuote(escape));
    }
    i += 2;
  }
  return decoded;
}

std::string EscapeUrlPart(std::string_view decoded, UrlPart part) {
  std::string text;
  for (const char& c : decoded) {
    if (IsLiteral(c, part)) {
      text += c;
    } else {
      StrAppend(&text, "%", absl::AsciiStrToUpper(absl::BytesToHexString({&c, 1})));
    }
  }
  return text;
}

std::string ReescapeUrlPart(std::string_view written, std::string_view decoded, UrlPart part) {
  const bool valid = std::all_of(written.begin(), written.end(), [part](char c) {
    return IsLiteral(c, part) || IsAmong(c, "!'()*[]%");
  });
  return valid ? std::string(written) : EscapeUrlPart(decoded, part);
}

}  // namespace kvorum
