#pragma once
// The rules by which a voter delays its stop under --auto-join-replace-after. They are pure
// functions; service_stop.cc applies them, and docs/design/replacement.md gives the reasons.
//
// `self` is the stopping voter, and `responses` are those of a survey that it has just made.

#include <set>
#include <string>

#include "features/join/protocol/messages.h"
#include "features/join/protocol/survey.h"

namespace kvorum::join {

// Returns true if the other voters that are not stopping are a quorum.
// REQUIRES: `self` has reported State::stopping since before the survey.
bool QuorumStays(const State& self, const Responses& responses);

// Returns true if the cluster still has a quorum with `self`, and one of the servers at
// `successors` may take the place of a stopped voter.
bool MayReplaceVoter(const State& self, const std::set<std::string>& successors,
                     const Responses& responses);

}  // namespace kvorum::join
