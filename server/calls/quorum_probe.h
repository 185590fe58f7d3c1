#pragma once
// ProbeQuorum finds out whether enough members respond right now. A member that has frozen still
// appears connected until its streams time out, so only a new request reveals it.

#include <functional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "server/member.h"
#include "server/peer/peers.h"
#include "server/stages/delayed_calls.h"

namespace kvorum::server {

// The peer::Report::fault of an outvoted member that acknowledges no entries (RaftFence).
inline constexpr char kWithholdsAcksFault[] = "outvoted";

struct QuorumProbe {
  std::vector<MemberInfo> peers;
  size_t needed = 0;  // The number of `peers` that must respond.
  Duration timeout;
};

// Sends a request to each peer, and repeats those that fail. A peer that reports a stalled disk, a
// lost directory or kWithholdsAcksFault does not count, because it acknowledges no entries. Any
// other outvoted peer counts, or no dead voter could be replaced beside it.
//
// Calls `done` once on any thread: as soon as enough peers have responded, or else with the IDs of
// the others after the timeout or when `delayed` is closed. `source` and `delayed` must outlive the
// requests. REQUIRES: probe.needed > 0.
using QuorumProbeDone = std::function<void(bool responded, const std::vector<std::string>& silent)>;
void ProbeQuorum(PeerSource& source, DelayedCalls& delayed, QuorumProbe probe,
                 QuorumProbeDone done);

}  // namespace kvorum::server
