#pragma once
// FindCluster: discovers the initial members of a new cluster, as an alternative to
// --initial-cluster.
//
// It uses either a discovery service with a token (join_cluster.h) or the DNS SRV records of a
// domain (srv_cluster.h). Follows etcd server/embed/config.go PeerURLsMapAndToken and
// server/etcdserver/bootstrap.go.

#include <string>

#include "base/files/env.h"
#include "base/status.h"
#include "server/config.h"
#include "server/discovery/options.h"

namespace kvorum::server::discovery {

// Stores the members in config->initial_cluster, and the discovery token, if any, in
// config->initial_cluster_token. Does nothing if discovery is not configured, the member already
// has data, or its bootstrap is external. Blocks during the lookups and, with a token, until all
// members have registered. Errors are written for the operator and use etcd's messages.
// REQUIRES: the data directory is locked.
Status FindCluster(const Options& options, Env& env, Config* config);

// Returns the members in the SRV records of options.domain, in the format of --initial-cluster.
StatusOr<std::string> LookUpCluster(const Options& options, const Config& config);

// Returns true if a discovery service or a domain is configured.
bool IsConfigured(const Options& options);

// Runs the checks of FindCluster for a new member that need no network.
Status CheckSettings(const Options& options, const Config& config);

}  // namespace kvorum::server::discovery
