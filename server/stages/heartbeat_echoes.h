#pragma once
// HeartbeatEchoes times a leader's periodic heartbeats until a quorum has echoed them. That shows
// when the leadership was last confirmed, and how far away the quorum is, with no further message.
//
// Used only by the raft loop, except for confirmed_at.

#include <atomic>
#include <cstdint>
#include <deque>

#include "base/clock.h"
#include "raft/raft.h"
#include "server/wait/round_trip.h"

namespace kvorum::server {

class HeartbeatEchoes {
 public:
  // A heartbeat is forgotten after `election_timeout`, when its echo would be of no use.
  explicit HeartbeatEchoes(Duration election_timeout) : election_timeout_(election_timeout) {}

  // Numbers the heartbeats of the tick that follows. `now` must not be later than that tick.
  void BeforeTick(raft::RawNode& node, TimePoint now);
  // Takes note of the echoes that `node` has received.
  void Collect(const raft::RawNode& node, TimePoint now);

  // Returns a time at which no successor to this member's leadership had been elected.
  TimePoint confirmed_at() const { return confirmed_at_.load(); }
  const RoundTrip& round_trip() const { return round_trip_; }

 private:
  struct Sent {
    Term term;
    uint64_t number;
    TimePoint at;
  };

  const Duration election_timeout_;
  std::deque<Sent> sent_;
  RoundTrip round_trip_;
  std::atomic<TimePoint> confirmed_at_ = TimePoint::min();
};

}  // namespace kvorum::server
