#include "server/auth/forwarded_credential.h"

#include <absl/strings/escaping.h>

#include "base/strings.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kCertificateScheme = "Kvorum-Certificate-User ";

}  // namespace

// Searches the whole token, because HTTP strips leading whitespace from a header value.
std::string ForwardToken(std::string_view token) {
  return token.find(kCertificateScheme) == std::string_view::npos ? std::string(token) : "";
}

// A common name may contain bytes that are invalid in a header.
std::string ForwardCertificateUser(std::string_view name) {
  return name.empty() ? "" : StrCat(kCertificateScheme, absl::Base64Escape(ToAbsl(name)));
}

std::optional<std::string> ForwardedCertificateUser(std::string_view credential) {
  if (!credential.starts_with(kCertificateScheme)) return std::nullopt;
  std::string name;
  if (!absl::Base64Unescape(ToAbsl(credential.substr(kCertificateScheme.size())), &name))
    return std::nullopt;
  return name;
}

}  // namespace kvorum::server
