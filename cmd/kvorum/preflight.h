#pragma once
// --preflight reports by which route an etcd member can move to kvorum, and what prevents that. It
// writes nothing, so it also works while etcd is running.

#include <memory>
#include <string>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"
#include "server/config.h"

namespace kvorum {

namespace http {
class ProxySelector;
}

struct PreflightReport {
  std::vector<std::string> facts;      // Lines of the form "Subject: text".
  std::vector<std::string> obstacles;  // Each states a cause and its remedy.
};

// Refuses --force-new-cluster while the other voters serve (server/bootstrap/serving_quorum.h). A
// start calls it too, before it binds the peer port, at which the check must not find this process.
Status CheckForceNewCluster(const server::Config& config, Env& env,
                            const std::shared_ptr<http::ProxySelector>& proxies);

// Checks the data directory, the free disk space and the running peers.
PreflightReport CheckForTakeover(const server::Config& config, Env& env,
                                 const std::shared_ptr<http::ProxySelector>& proxies);

}  // namespace kvorum
