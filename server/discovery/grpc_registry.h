#pragma once
// The implementation of Registry that accesses a discovery service over gRPC.

#include <memory>

#include "base/status.h"
#include "server/discovery/options.h"
#include "server/discovery/registry.h"

namespace kvorum::server::discovery {

// Returns a registry that connects on first use. It sends each RPC to a connected endpoint, and
// fails over to another if the connection breaks. Its methods return FailedPrecondition if the
// service rejects the credentials. OpenRegistry itself returns InvalidArgument or NotFound if a TLS
// file is unusable. REQUIRES: options.endpoints is not empty.
StatusOr<std::unique_ptr<Registry>> OpenRegistry(const dial::Options& options);

}  // namespace kvorum::server::discovery
