#pragma once
// JoinCluster: registers a new member with a discovery service and waits until all other members
// have registered.
//
// The operator stores the cluster size under the token, and each member adds its own key:
//
//   /_etcd/registry/<token>/_config/size    3
//   /_etcd/registry/<token>/members/<id>    m1=http://10.0.0.1:2380
//
// The first `size` members, ordered by create revision, form the cluster. They all get the same
// result even if more members register. Keys, errors and log messages are etcd's
// (server/etcdserver/api/v3discovery), so etcd members can join the same cluster.

#include <functional>
#include <string>

#include "base/clock.h"
#include "base/status.h"
#include "base/types.h"
#include "server/discovery/registry.h"

namespace kvorum::server::discovery {

struct Joiner {
  std::string token;
  MemberId id;
  std::string peers;  // For example "m1=http://10.0.0.1:2380,m1=http://[fd00::1]:2380".
};

// Returns all members in the format of --initial-cluster. Blocks until the cluster is complete,
// without a timeout. If the service is unavailable, calls `sleep` and retries, with exponential
// backoff from 2 s to 256 s. Returns NotFound if the size key is missing, InvalidArgument if the
// size is invalid, and ResourceExhausted if the cluster is already full, all with etcd's messages.
StatusOr<std::string> JoinCluster(Registry& registry, const Joiner& joiner,
                                  const std::function<void(Duration)>& sleep);

}  // namespace kvorum::server::discovery
