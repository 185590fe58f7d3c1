#pragma once
// The interface through which the raft loop's failover policies choose the next leader. PeerView
// implements it (server/health/peer_view.h), and planned transfers use the same choice.

#include <functional>
#include <span>

#include "base/types.h"

namespace kvorum::server {

struct SuccessorNeeds {
  std::span<const MemberId> except;  // Voters that have already declined.
  // True if the leader steps down at once, and so cannot send a voter the entries that it lacks.
  bool at_once = false;
};

// Returns the voter that should follow this leader, or 0 if there is none. It must not block.
using SuccessorChoice = std::function<MemberId(const SuccessorNeeds&)>;

}  // namespace kvorum::server
