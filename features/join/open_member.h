#pragma once
// OpenMember opens a member as Server::Open does, after the steps of --auto-join if that is set.

#include <memory>

#include "base/status.h"
#include "features/join/joiner.h"
#include "server/etcdserver/etcd_server.h"

namespace kvorum::join {

// With --auto-join, blocks without a time limit until the member belongs to a cluster, and replaces
// the member if its files are damaged. REQUIRES: with --auto-join, deps.peers has a join port.
StatusOr<std::unique_ptr<server::EtcdServer>> OpenMember(const server::Config& config,
                                                         const server::Dependencies& deps,
                                                         const join::Hooks& hooks);

}  // namespace kvorum::join
