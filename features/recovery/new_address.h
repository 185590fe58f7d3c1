#pragma once
// Decides whether a recovery from quorum loss also changes the member's peer URLs.

#include <string>
#include <vector>

#include "server/config.h"
#include "server/datadir/local_request.h"
#include "server/peer/peers.h"

namespace kvorum::recovery {

// If `recorded` is outdated (server/health/peer_url_check.h), tells the operator and returns the
// advertised URLs. Otherwise returns an empty list. Blocks. REQUIRES: the member is running.
std::vector<std::string> AnnounceNewPeerUrls(server::PeerSource& peers,
                                             const server::Config& config,
                                             const std::vector<std::string>& recorded,
                                             server::LocalRequest& request);

}  // namespace kvorum::recovery
