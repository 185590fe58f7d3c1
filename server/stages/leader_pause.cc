#include "server/stages/leader_pause.h"

#include <utility>

namespace kvorum::server {

bool LeaderPause::Detect(const raft::RawNode& node, TimePoint now) {
  // The followers' timers started at the last heartbeat, and so before the pause. Half of their
  // timeout leaves a margin, and a needless confirmation costs only one round trip.
  const bool paused = now - std::exchange(last_ran_, now) > election_timeout_ / 2;
  if (!paused || node.role() != raft::Role::kLeader) return false;
  term_ = node.term();
  hold_until_ = now + election_timeout_;
  return true;
}

bool LeaderPause::Confirm(uint64_t id) {
  if (id != round_) return false;
  hold_until_ = TimePoint();
  return true;
}

bool LeaderPause::Holds(const raft::RawNode& node) const {
  return last_ran_ < hold_until_ && node.term() == term_ && node.role() == raft::Role::kLeader;
}

}  // namespace kvorum::server
