#pragma once
// The values of the --discovery-* flags (find_cluster.h). cmd/kvorum/flags validates them.

#include <string>

#include "net/dial/options.h"

namespace kvorum::server::discovery {

// At most one of the two methods, the discovery service or DNS, is configured.
struct Options {
  std::string token;      // Identifies the cluster at the discovery service.
  dial::Options service;  // It has no endpoints if no service is used.

  std::string domain;          // The domain whose SRV records list the members.
  std::string service_suffix;  // "x" selects the service "_etcd-server-x".
};

}  // namespace kvorum::server::discovery
