#pragma once
// Rebuilds the in-memory configuration from the ConfState of a snapshot or of the backend.

#include "raft/confchange/changer.h"

namespace kvorum::raft::confchange {

// Replays a sequence of changes that produces `state`, so that every invariant is checked. Returns
// an error if no valid sequence of changes can produce it.
StatusOr<Result> Restore(const raftpb::ConfState& state, Index last_index, ProgressLimits limits);

}  // namespace kvorum::raft::confchange
