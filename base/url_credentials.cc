#include "base/url_credentials.h"

namespace kvorum {

std::string MaskUrlCredentials(std::string_view text) {
  constexpr std::string_view kSchemeEnd = "://";
  // A URL's authority ends at its path, query or fragment, or where the surrounding text resumes.
  constexpr std::string_view kAuthorityEnds = "/?#\" \t\r\n";
  std::string masked;
  for (size_t found = text.find(kSchemeEnd); found != std::string_view::npos;
       found = text.find(kSchemeEnd)) {
    masked.append(text.substr(0, found + kSchemeEnd.size()));
    text.remove_prefix(found + kSchemeEnd.size());
    const size_t at = text.substr(0, text.find_first_of(kAuthorityEnds)).rfind('@');
    if (at == std::string_view::npos || at == 0) continue;
    masked.append("***");
    text.remove_prefix(at);
  }
  masked.append(text);
  return masked;
}

}  // namespace kvorum
