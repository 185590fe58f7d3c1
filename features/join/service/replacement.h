#pragma once
// The leader's rules for --auto-join-size and --auto-join-replace-after: who counts as dead,
// whether a newcomer has a place, and when a dead voter is removed. They are pure functions.
//
// A replacement has three steps: a newcomer becomes a learner, the learner is promoted, and the
// dead voter is removed. Each step follows from the membership and FollowerHealth alone, so any
// later leader continues it. docs/design/replacement.md gives the reasons.

#include <cstddef>
#include <optional>
#include <vector>

#include "features/join/service/leader_view.h"

namespace kvorum::join {

// Returns true if the member has been silent for --auto-join-replace-after. While a voter waits to
// stop (stop.h), the minimum of that flag applies instead.
bool IsDead(const LeaderView& view, MemberId id);
// Returns the dead voters, the longest silent first.
std::vector<MemberId> DeadVoters(const LeaderView& view);
// Returns a dead learner that had joined with --auto-join, or null.
const server::MemberInfo* FindDeadLearner(const LeaderView& view);
// Returns a healthy learner that has joined with --auto-join, or null.
const server::MemberInfo* FindSuccessor(const LeaderView& view);

// Returns true if a voter is dead or being drained.
bool NeedsSuccessor(const LeaderView& view);
// Returns the number of learners that may become voters now. It is unlimited without a size.
size_t OpenPlaces(const LeaderView& view);
// Returns true if an open place is left when the learners have taken theirs.
bool HasPlaceForNewcomer(const LeaderView& view);

// Returns a dead voter whose successor has been promoted.
std::optional<server::MemberInfo> NextRemoval(const LeaderView& view);

}  // namespace kvorum::join
