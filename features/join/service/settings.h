#pragma once
// Checks the settings of --auto-join. Whoever can connect to the peer port can join the cluster and
// read all its data, so that port must admit only peers.

#include "base/status.h"
#include "features/join/options.h"
#include "server/config.h"
#include "server/discovery/options.h"

namespace kvorum::join {

// Returns OK without --auto-join. Reads the CA files, and does not use the network.
Status CheckSettings(const Options& options, const server::Config& config,
                     const server::discovery::Options& discovery);

}  // namespace kvorum::join
