#include "base/url_credentials.h"

namespace kvorum {
namespace {

// Returns the position of the '@' after a password with an unescaped '/', '?' or '#'. Such a URL is
// invalid, so it appears in error messages. `text` begins after the scheme.
size_t EndOfUnescapedPassword(std::string_view text) {
  const std::string_view url = text.substr(0, text.find_first_of("\", \t\r\n"));
  const size_t colon = url.find_first_of(":[/?#");
  if (colon == std::string_view::npos || url[colon] != ':') return std::string_view::npos;
  const size_t after_port = url.find_first_not_of("0123456789", colon + 1);
  const bool has_port = after_port > colon + 1 && url.find_first_of("/?#", colon) == after_port;
  return has_port || url.rfind('@') < colon ? std::string_view::npos : url.rfind('@');
}

}  // namespace

std::string MaskUrlCredentials(std::string_view text) {
  constexpr std::string_view kSchemeEnd = "://";
  // A URL's authority ends at its path, query or fragment, or where the surrounding text resumes.
  constexpr std::string_view kAuthorityEnds = "/?#\" \t\r\n";
  constexpr size_t kMaxUrlBytes = 512;  // Keeps the time linear in the size of the text.
  std::string masked;
  for (size_t found = text.find(kSchemeEnd); found != std::string_view::npos;
       found = text.find(kSchemeEnd)) {
    masked.append(text.substr(0, found + kSchemeEnd.size()));
    text.remove_prefix(found + kSchemeEnd.size());
    size_t at = text.substr(0, text.find_first_of(kAuthorityEnds)).rfind('@');
    if (at == std::string_view::npos) at = EndOfUnescapedPassword(text.substr(0, kMaxUrlBytes));
    if (at == std::string_view::npos || at == 0) continue;
    masked.append("***");
    text.remove_prefix(at);
  }
  masked.append(text);
  return masked;
}

}  // namespace kvorum
