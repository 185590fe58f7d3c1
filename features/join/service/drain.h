#pragma once
// The leader's rules for `kvorumctl drain`, which replaces a live member with a spare.
//
// The client repeats its request, and each request leads to one step. While requests arrive, the
// member opens a place as a dead voter does (replacement.h). Only a request removes it, so nothing
// is recorded, and any later leader continues. docs/design/replacement.md gives the reasons.

#include <string>

#include "features/join/protocol/messages.h"
#include "features/join/service/leader_view.h"

namespace kvorum::join {

// The context of the removal. Unlike kReplacedContext, it does not let the member join again.
inline constexpr char kDrainedContext[] = "drained";

struct DrainFacts {
  server::PeerMap voters;  // The other voters, with reports that are newer than the request.
  Duration election_timeout{0};
  std::string lack_of_spares;  // Why no spare can take over; empty if one can.
  bool leader_is_new = false;  // A spare may not have sent its first request to this leader yet.
};

struct DrainStep {
  // kOpenPlace makes the member LeaderView::draining.
  enum class Action { kNone, kMoveLeader, kOpenPlace, kRemove };
  Action action = Action::kNone;
  DrainState state;
};

// A pure function. `member` is DrainRequest::member.
// REQUIRES: view.table includes every change that was committed before the request arrived.
DrainStep NextDrainStep(const std::string& member, const LeaderView& view, const DrainFacts& facts);

}  // namespace kvorum::join
