#pragma once
// The settings for connections to S3 and to the services that issue its credentials.

#include <chrono>
#include <memory>
#include <string>

#include "base/clock.h"

namespace kvorum::http {
class ProxyRules;
class Resolver;
}  // namespace kvorum::http

namespace kvorum::backup {

struct ConnectionOptions {
  std::string ca_file;  // If empty, the system's CA bundle is used.
  // The limit for an established connection that makes no progress.
  Duration stall_timeout = std::chrono::seconds(30);
  std::shared_ptr<const http::ProxyRules> proxy_rules;  // If null, connections are direct.
  // If false, connections are direct, and their errors mention a proxy variable that was ignored.
  bool use_proxy = false;
  std::shared_ptr<http::Resolver> resolver;  // If null, the system's resolver is used.
};

}  // namespace kvorum::backup
