#include "cmd/kvorum/flags/discovery_options.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "base/go/go_duration.h"

namespace kvorum::flags {
namespace {

// A zero or negative duration keeps the default.
void SetTime(const FlagValues& values, std::string_view flag, Duration* time) {
  const Duration given = *ParseGoDuration(values.Text(flag));
  if (given > Duration::zero()) *time = std::min(given, kLongestWait);
}

}  // namespace

bool IsFound(const FlagValues& values) {
  return !values.IsSet("initial-cluster") &&
         (values.IsSet("discovery-endpoints") || !values.Text("discovery-srv").empty() ||
          !values.Text("discovery-srv-name").empty());
}

server::discovery::Options DiscoveryOptions(const FlagValues& values, std::vector<LogLine>* lines) {
  server::discovery::Options options;
  options.domain = values.Text("discovery-srv");
  options.service_suffix = values.Text("discovery-srv-name");
  options.token = values.Text("discovery-token");
  dial::Options& service = options.service;
  service.endpoints = values.List("discovery-endpoints");
  SetTime(values, "discovery-dial-timeout", &service.dial_timeout);
  SetTime(values, "discovery-request-timeout", &service.request_timeout);
  SetTime(values, "discovery-keepalive-time", &service.keepalive_time);
  SetTime(values, "discovery-keepalive-timeout", &service.keepalive_timeout);
  service.cert_file = values.Text("discovery-cert");
  service.key_file = values.Text("discovery-key");
  service.trusted_ca_file = values.Text("discovery-cacert");
  service.server_name = values.Text(kDiscoveryServerName);
  service.insecure_transport = values.Bool("discovery-insecure-transport");
  service.skip_verification = values.Bool("discovery-insecure-skip-tls-verify");
  service.auth_token = values.Text(kDiscoveryAuthToken);
  service.user = values.Text("discovery-user");
  service.password = values.Text("discovery-password");
  const size_t colon = service.user.find(':');
  if (service.password.empty() && colon != std::string::npos) {
    service.password = service.user.substr(colon + 1);
    service.user.resize(colon);
  }
  if (!service.endpoints.empty() && service.user.empty() != service.password.empty()) {
    lines->push_back({log::Level::kWarn,
                      "connecting to the discovery service without authentication: "
                      "--discovery-user and --discovery-password must be set together",
                      {}});
  }
  return options;
}

}  // namespace kvorum::flags
