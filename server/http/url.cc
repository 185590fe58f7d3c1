#include "server/http/url.h"

#include <sys/un.h>

#include <algorithm>
#include <utility>

#include "base/go/urls.h"
#include "base/net/ip_address.h"
#include "base/strings.h"

namespace kvorum::server::http {

std::string Url::HostHeader() const {
  if (is_unix) return "localhost";
  return JoinHostPort(WithoutZone(host), DialPort());
}

std::string Url::DialPort() const { return !port.empty() ? port : is_secure ? "443" : "80"; }

StatusOr<Url> ParseUrl(std::string_view url) {
  ASSIGN_OR_RETURN(const std::vector<flags::Url> parsed, flags::ParseUrlList({std::string(url)}));
  const flags::Url& one = parsed.front();
  Url result;
  result.text = url;
  result.is_secure = one.scheme == "https" || one.scheme == "unixs";
  result.is_unix = one.is_unix();
  if (result.is_unix) {
    result.path = one.socket_path();
    if (result.path.empty() || result.path.size() >= sizeof(sockaddr_un::sun_path) ||
        result.path.find('\0') != std::string::npos) {
      return absl::InvalidArgumentError(StrCat("invalid socket path \"", result.path, "\""));
    }
    const StatusOr<flags::HostPort> host_port = flags::SplitHostPort(one.host);
    result.host = host_port.ok() ? host_port->host : one.host;
    if (result.host.empty()) result.host = "localhost";
    return result;
  }
  ASSIGN_OR_RETURN(flags::HostPort host_port, flags::SplitHostPort(one.host));
  result.host = std::move(host_port.host);
  result.port = std::move(host_port.port);
  return result;
}

StatusOr<std::vector<Url>> ParseUrls(const std::vector<std::string>& urls) {
  if (urls.empty()) return absl::InvalidArgumentError("the member has no peer URLs");
  std::vector<Url> parsed;
  for (const std::string& url : urls) {
    ASSIGN_OR_RETURN(Url one, ParseUrl(url));
    parsed.push_back(std::move(one));
  }
  std::sort(parsed.begin(), parsed.end(),
            [](const Url& a, const Url& b) { return a.text < b.text; });
  return parsed;
}

}  // namespace kvorum::server::http
