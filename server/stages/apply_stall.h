#pragma once
// ApplyStall detects that this member lastingly fails to apply committed entries, and whether its
// clients would be served by the other members. It is used only by the raft loop.
//
// A follower cannot tell that from its own log. The leader stops sending entries when too many are
// unacknowledged, or while a snapshot is due, and heartbeats carry no later commit index. A member
// that has a fault, or has applied nothing for a while, therefore probes with ReadIndex requests. A
// response has a committed index, and shows that the leader has a quorum. That index covers what
// any member had committed before the probe, even ahead of the leader (raft/early_commit.cc).
//
// A fenced member, or one with a stalled WAL, is not part of that quorum, because it does not
// respond to heartbeats. With any other fault it is, and all members may have that fault, so a
// healthy report of another voter is needed too.
//
// A response below the index that the member had applied before the probe proves that the cluster
// has lost committed entries, as when a majority is reverted.

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <optional>

#include "base/types.h"
#include "raft/raft.h"
#include "server/own_facts.h"

namespace kvorum::server {

class ApplyStall {
 public:
  // A probe's response can overtake the entries, so a member must lag for this many ticks.
  static constexpr int kLagTicks = 3;
  // Without a fault that explains it, the lag must last for this many election timeouts.
  static constexpr int kUnexplainedLagTimeouts = 5;
  // An idle member without a fault probes once in this many election timeouts.
  static constexpr int kIdleProbeTimeouts = 3;

  explicit ApplyStall(int election_timeout_ticks) : timeout_ticks_(election_timeout_ticks) {}

  // Handles one tick, and returns `facts` with `blocked`, `others_serve` and `ahead` filled in.
  // `voter_serves` tells whether another voter serves and has applied entries after an index.
  OwnFacts Tick(const raft::RawNode& node, OwnFacts facts,
                absl::FunctionRef<bool(Index)> voter_serves);
  // Returns true if the caller should send a ReadIndex request, and pass its fresh ID to OnProbe.
  bool WantsProbe() const;
  void OnProbe(uint64_t id);
  // Handles a ReadIndex response. Returns false if it does not belong to the probe.
  bool OnResponse(uint64_t id, Index commit);

 private:
  const int64_t timeout_ticks_;
  Index applied_;
  Index leader_commit_;
  Index applied_at_probe_;
  bool ahead_ = false;
  bool troubled_ = false;          // The member has a fault, or lags.
  int64_t lag_ticks_ = 0;          // The time for which the member has lagged without progress.
  int64_t quiet_ticks_ = 0;        // The time since the latest probe or progress.
  int64_t probe_ticks_ = 0;        // The age of the latest probe.
  int64_t quorum_ticks_ = 0;       // The remaining time for which the latest response counts.
  std::optional<uint64_t> probe_;  // The ID of the outstanding request.
};

}  // namespace kvorum::server
