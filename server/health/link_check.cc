#include "server/health/link_check.h"

#include <algorithm>

namespace kvorum::server {

// The transport has already written the cause to the server log.
void LinkCheck::Sample(const Links& links) {
  std::erase_if(peers_, [&](const auto& peer) {
    if (links.contains(peer.first)) return false;
    conditions_.Clear(ConditionType::kPeerUnreachable, HexId(peer.first));
    return true;
  });
  for (const auto& [id, active_since] : links) {
    History& history = peers_[id];
    history.up = active_since ? std::min(history.up + 1, kSamples) : 0;
    if (!active_since) history.down = std::min(history.down + 1, kSamples);
    if (history.up == kSamples) history.down = 0;
    if (!active_since && history.down == kSamples) {
      conditions_.Raise({.type = ConditionType::kPeerUnreachable,
                         .subject = HexId(id),
                         .members = {id},
                         .detail = "The connections to its peer URLs fail."});
    } else {
      conditions_.Clear(ConditionType::kPeerUnreachable, HexId(id));
    }
  }
}

}  // namespace kvorum::server
