#include "features/backup/store/service_url.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>

#include <algorithm>

#include "base/net/ip_address.h"
#include "base/strings.h"

namespace kvorum::backup {
namespace {

struct AwsPartition {
  std::string_view region_prefix;
  std::string_view dns_suffix;
};

// The partitions whose DNS suffix is not amazonaws.com, from partitions.json of the AWS SDKs.
constexpr AwsPartition kAwsPartitions[] = {
    {"cn-", "amazonaws.com.cn"},   {"eusc-", "amazonaws.eu"},      {"us-iso-", "c2s.ic.gov"},
    {"us-isob-", "sc2s.sgov.gov"}, {"eu-isoe-", "cloud.adc-e.uk"}, {"us-isof-", "csp.hci.ic.gov"},
};

}  // namespace

std::optional<ServiceUrl> ParseServiceUrl(std::string_view text) {
  const size_t slashes = text.find("://");
  if (slashes == std::string_view::npos ||
      std::ranges::any_of(text, [](char c) { return !absl::ascii_isgraph(c) || c == '#'; })) {
    return std::nullopt;
  }
  const std::string_view origin = text.substr(0, text.find_first_of("/?", slashes + 3));
  const Url url = ParseUrl(origin).value_or(Url());
  const std::string default_port = url.is_secure() ? "443" : "80";
  const std::string port = url.port().empty() ? default_port : url.port();
  ServiceUrl parsed = {.host = url.hostname(), .target = std::string(text.substr(origin.size()))};
  std::string& host = parsed.host;
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  int number = 0;
  if ((url.scheme != "http" && url.scheme != "https") ||
      origin.find('@') != std::string_view::npos ||
      !(CanonicalIp(host).has_value() || IsAlphanumericOr(host, "-._")) ||
      !absl::SimpleAtoi(port, &number) || number < 1 || number > 65535) {
    return std::nullopt;
  }
  if (!parsed.target.starts_with('/')) parsed.target = StrCat("/", parsed.target);
  const std::string address = JoinHostPort(host, port);
  parsed.host_header = port == default_port ? address.substr(0, address.rfind(':')) : address;
  const StatusOr<Url> endpoint = ParseUrl(StrCat(url.scheme, "://", address));
  if (!endpoint.ok()) return std::nullopt;
  parsed.endpoint = *endpoint;
  return parsed;
}

std::string AwsEndpoint(std::string_view service, std::string_view region) {
  std::string_view suffix = "amazonaws.com";
  for (const AwsPartition& partition : kAwsPartitions) {
    if (region.starts_with(partition.region_prefix)) suffix = partition.dns_suffix;
  }
  return StrCat("https://", service, ".", region, ".", suffix);
}

bool IsAlphanumericOr(std::string_view text, std::string_view others) {
  return !text.empty() && std::ranges::all_of(text, [&](char c) {
    return absl::ascii_isalnum(c) || others.find(c) != std::string_view::npos;
  });
}

}  // namespace kvorum::backup
