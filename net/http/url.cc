#include "net/http/url.h"

#include <sys/un.h>

#include <algorithm>
#include <utility>

#include "base/net/ip_address.h"
#include "base/strings.h"

namespace kvorum::http {

StatusOr<Url> ParseEndpointUrl(std::string_view text) {
  ASSIGN_OR_RETURN(std::vector<Url> parsed, ParseUrlList({std::string(text)}));
  Url url = std::move(parsed.front());
  url.text = text;
  if (!url.is_unix()) return url;
  const std::string path = url.socket_path();
  if (path.empty() || path.size() >= sizeof(sockaddr_un::sun_path) ||
      path.find('\0') != std::string::npos) {
    return absl::InvalidArgumentError(StrCat("invalid socket path \"", path, "\""));
  }
  return url;
}

StatusOr<std::vector<Url>> ParseEndpointUrls(const std::vector<std::string>& urls) {
  if (urls.empty()) return absl::InvalidArgumentError("the member has no peer URLs");
  std::vector<Url> parsed;
  for (const std::string& url : urls) {
    ASSIGN_OR_RETURN(Url one, ParseEndpointUrl(url));
    parsed.push_back(std::move(one));
  }
  std::sort(parsed.begin(), parsed.end(),
            [](const Url& a, const Url& b) { return a.text < b.text; });
  return parsed;
}

std::string HostHeader(const Url& url) {
  if (url.is_unix()) return "localhost";
  return JoinHostPort(WithoutZone(url.hostname()), DialPort(url));
}

std::string TlsServerName(const Url& url) {
  const std::string host = url.hostname();
  return url.is_unix() && host.empty() ? "localhost" : std::string(WithoutZone(host));
}

std::string DialPort(const Url& url) {
  std::string port = url.is_unix() ? "" : url.port();
  if (!port.empty()) return port;
  return url.is_secure() ? "443" : "80";
}

}  // namespace kvorum::http
