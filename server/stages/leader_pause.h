#pragma once
// LeaderPause holds back the proposals of a leader that has not run for a while, for example under
// SIGSTOP or in a suspended virtual machine, until a quorum confirms that it still leads.
//
// The other members may have elected a successor, whose messages can be read after the writes that
// queued up during the pause. Appended in the old term, those writes would be overwritten, and
// their clients would wait for a timeout. Held back, they are forwarded to the successor.
//
// The confirmation is a ReadIndex round, because any other response may predate the pause. Safety
// does not depend on this class. Used only by the raft loop.

#include <cstdint>

#include "base/clock.h"
#include "base/types.h"
#include "raft/raft.h"

namespace kvorum::server {

class LeaderPause {
 public:
  LeaderPause(Duration election_timeout, TimePoint now)
      : election_timeout_(election_timeout), last_ran_(now) {}

  // Records that the loop is running. Returns true if it has paused as the leader; the caller must
  // then call AwaitRound.
  bool Detect(const raft::RawNode& node, TimePoint now);
  // Waits for the ReadIndex round `id`, which begins after the pause, instead of any earlier one.
  void AwaitRound(uint64_t id) { round_ = id; }
  // Returns true, and ends the wait, if `id` is that round.
  bool Confirm(uint64_t id);
  // Returns true while proposals must be held. The wait also ends with the leadership, and after an
  // election timeout, because Raft may drop the round.
  bool Holds(const raft::RawNode& node) const;

 private:
  const Duration election_timeout_;
  TimePoint last_ran_;
  TimePoint hold_until_;
  Term term_;
  uint64_t round_ = 0;
};

}  // namespace kvorum::server
