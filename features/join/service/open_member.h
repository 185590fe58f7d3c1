#pragma once
// OpenMember opens a member as Server::Open does,  after the steps of --auto-join.

#include <memory>

#include "base/status.h"
#include "features/join/newcomer/joiner.h"
#include "server/etcdserver/etcd_server.h"

namespace kvorum::join {

class Service;

// Blocks without a time limit until the member belongs to a cluster, and replaces the member if its
// files are damaged. The member then serves join requests on `port`, which must outlive it.
// Sets `*service`, which the member owns.
// REQUIRES: config.external_bootstrap is set, and deps.peers is not null.
StatusOr<std::unique_ptr<server::EtcdServer>> OpenMember(const server::Config& config,
                                                         const server::Dependencies& deps,
                                                         const Options& options, JoinPort* port,
                                                         const Hooks& hooks, Service** service);

}  // namespace kvorum::join
