#pragma once
// ApplyStall detects that a stalled disk keeps this member from applying committed entries, so that
// its clients should use another member. It is used only by the raft loop.
//
// A follower cannot tell that from its own log. The leader stops sending entries when too many are
// unacknowledged, and heartbeats carry no later commit index. While its disk is stalled, the member
// therefore probes with ReadIndex requests. A response has the leader's commit index, and shows
// that the leader has a quorum. A member with a stalled WAL is not part of that quorum, because it
// does not respond to heartbeats.

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <optional>

#include "base/types.h"
#include "raft/raft.h"

namespace kvorum::server {

class ApplyStall {
 public:
  enum class State : uint8_t {
    kNo,
    kAlone,         // The member cannot apply entries.
    kQuorumServes,  // In addition, another member leads and has recently confirmed its quorum.
  };
  // A probe's response can overtake the entries, so a member must lag for this many ticks.
  static constexpr int kLagTicks = 3;

  explicit ApplyStall(int election_timeout_ticks) : timeout_ticks_(election_timeout_ticks) {}

  // Handles one tick. `leader_serves` is called only while the backend's disk blocks this member.
  State Tick(const raft::RawNode& node, bool wal_stalled, bool backend_stalled,
             absl::FunctionRef<bool()> leader_serves);
  // Returns true if the caller should send a ReadIndex request, and pass its fresh ID to OnProbe.
  bool WantsProbe() const { return stall_ && (!probe_ || stall_->probe_ticks >= timeout_ticks_); }
  void OnProbe(uint64_t id);
  // Handles a ReadIndex response. Returns false if it does not belong to the probe.
  bool OnResponse(uint64_t id, Index commit);

 private:
  struct Stall {
    Index applied;
    Index leader_commit;
    int64_t lag_ticks = 0;     // The time for which the member has lagged without progress.
    int64_t probe_ticks = 0;   // The age of the latest probe.
    int64_t quorum_ticks = 0;  // The remaining time for which the latest response counts.
  };

  const int timeout_ticks_;
  std::optional<Stall> stall_;
  std::optional<uint64_t> probe_;  // The ID of the outstanding request.
};

}  // namespace kvorum::server
