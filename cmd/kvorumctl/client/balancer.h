#pragma once
// A single endpoint may be a TCP load balancer, which can select a backend that is down, a learner,
// or cut off from its peers. Another connection to the same endpoint then reaches another backend.

#include <memory>
#include <string>

#include "cmd/kvorumctl/client/connection.h"
#include "cmd/kvorumctl/client/options.h"

namespace kvorum::ctl {

// Connects to `endpoint`, for at most the dial timeout, and prefers a voting member that has a
// leader. Without one, it returns the first connection that was established, or else a failed one;
// see Connection::error. It sends no credentials.
std::unique_ptr<Connection> ConnectToBestBackend(const std::string& endpoint,
                                                 const ClientOptions& options);

}  // namespace kvorum::ctl
