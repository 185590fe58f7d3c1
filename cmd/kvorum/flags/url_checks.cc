#include "cmd/kvorum/flags/url_checks.h"

#include <arpa/inet.h>

#include "base/go/urls.h"
#include "cmd/kvorum/flags/flag_values.h"

namespace kvorum::flags {
namespace {

bool IsIpWithoutZone(const std::string& host) {
  in6_addr address;
  return inet_pton(AF_INET, host.c_str(), &address) == 1 ||
         inet_pton(AF_INET6, host.c_str(), &address) == 1;
}

}  // namespace

Status CheckBindUrls(const std::vector<std::string>& urls) {
  for (const std::string& text : urls) {
    ASSIGN_OR_RETURN(const Url url, ParseUrl(text));
    if (url.is_unix()) continue;
    ASSIGN_OR_RETURN(const HostPort address, SplitHostPort(url.host));
    if (address.host == "localhost") continue;
    if (!IsIpWithoutZone(address.host)) {
      return Invalid("expected IP in URL for binding (" + text + ")");
    }
  }
  return absl::OkStatus();
}

Status CheckHostUrls(const std::vector<std::string>& urls) {
  for (const std::string& text : urls) {
    ASSIGN_OR_RETURN(const Url url, ParseUrl(text));
    if (url.is_unix()) continue;
    ASSIGN_OR_RETURN(const HostPort address, SplitHostPort(url.host));
    if (address.host.empty()) return Invalid("unexpected empty host (" + text + ")");
  }
  return absl::OkStatus();
}

}  // namespace kvorum::flags
