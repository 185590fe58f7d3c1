#pragma once
// LinkState is what the transport knows about its connection to one peer.

#include <optional>

#include "base/clock.h"

namespace kvorum::server::peer {

struct LinkState {
  std::optional<TimePoint> active_since;  // See Peers::ActiveSince.
  // True if the peer's latest stream had an incarnation (identity.h), which etcd does not send.
  bool has_incarnation = false;
  // The latest and the shortest round trip of a probe since `active_since`, or 0 if there is none.
  Duration round_trip{0};
  Duration best_round_trip{0};
};

}  // namespace kvorum::server::peer
