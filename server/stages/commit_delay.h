#pragma once
// CommitDelay tells a leader whether announcing its syncs pays off (docs/design/round-trips.md).
// That is so while its commits wait for a distant quorum, and not for a follower's disk. Otherwise
// an announcement would make reads wait for the report of the farthest follower.
//
// It times one synced entry at a time until its commit. Used only by the raft loop.

#include "base/clock.h"
#include "raft/raft.h"
#include "server/wait/round_trip.h"

namespace kvorum::server {

class CommitDelay {
 public:
  // A commit that takes more than this many round trips after the leader's sync is slow.
  static constexpr int kSlowRoundTrips = 2;

  void Observe(const raft::RawNode& node, TimePoint now) {
    if (node.role() != raft::Role::kLeader) {
      *this = {};
      return;
    }
    if (timed_ != Index(0) && timed_ <= node.committed()) {
      latest_ = now - synced_at_;
      timed_ = Index(0);
    }
    if (timed_ == Index(0) && node.stable_index() > node.committed()) {
      timed_ = node.stable_index();
      synced_at_ = now;
    }
  }

  bool NetworkDominates(const RoundTrip& quorum, TimePoint now) const {
    // The quorum moves farther away at once if the nearer follower fails.
    const Duration slow = kSlowRoundTrips * quorum.latest();
    return quorum.distant() && latest_ <= slow && (timed_ == Index(0) || now - synced_at_ <= slow);
  }

 private:
  Index timed_;  // 0 if no entry is being timed.
  TimePoint synced_at_;
  Duration latest_{0};
};

}  // namespace kvorum::server
