#include "server/stages/early_election.h"

#include <algorithm>

#include "base/log/log.h"
#include "raft/log.h"

namespace kvorum::server {
namespace {

constexpr int kTurnsPerHeartbeat = 4;
// The time that another candidate gets to win, in heartbeat intervals. One of them covers a round
// trip, and the other the sync of a vote.
constexpr int kHeadStartHeartbeats = 2;
// The turns continue for this many heartbeat intervals after the election timeout. Only then do
// members that have not noticed an exit, such as etcd's, respond to a pre-vote.
constexpr int kExtraHeartbeats = 5;

}  // namespace

void EarlyElection::OnLeaderMessage(const raft::RawNode& node, TimePoint now) {
  const Duration heartbeat = options_.heartbeat_interval;
  loss_ = {.leader = node.leader(),
           .term = node.term(),
           .begin = now + options_.election_timeout,
           .end = now + options_.election_timeout + kExtraHeartbeats * heartbeat,
           // A leader behind a restarting proxy refuses connections too, but its next heartbeat
           // arrives on a connection of its own. The fifth is a margin for jitter.
           .earliest_after_exit = now + heartbeat + heartbeat / 5};
}

// Proposals then wait for the next leader instead of being sent to the dead one. After a false
// alarm, the leader's next message makes this member follow it again.
void EarlyElection::OnProcessEnded(raft::RawNode& node, MemberId id, TimePoint now) {
  if (!options_.pre_vote || node.leader() != id || id == node.id()) return;
  LOG_INFO("the leader's process has exited; electing a new leader early",
           {"local-member-id", HexId(node.id())}, {"leader-id", HexId(id)});
  node.ForgetLeader();
  loss_.begin = std::min(loss_.begin, std::max(now, loss_.earliest_after_exit));
}

bool EarlyElection::LeaderIsMissing(const raft::RawNode& node, TimePoint now) const {
  // Raft counts ticks, so a pause of this member is not mistaken for the leader's silence.
  return options_.pre_vote && !node.HasActiveLeader() && loss_.leader != raft::kNone &&
         node.term() == loss_.term && now < loss_.end;
}

void EarlyElection::OnPreVote(const raft::RawNode& node, const raft::Message& request,
                              TimePoint now) {
  if (!LeaderIsMissing(node, now) || request.term <= node.term() ||
      !node.config().voters.Contains(request.from)) {
    return;
  }
  const raft::EntryId last = {.term = request.log_term, .index = request.index};
  if (!node.log().IsUpToDate(last)) {
    loss_.has_longer_log = true;
    return;
  }
  // Each candidate gets one head start, because it may be unable to win.
  if (!loss_.granted.insert(request.from).second) return;
  loss_.paused_until = now + kHeadStartHeartbeats * options_.heartbeat_interval;
  // If both are campaigning, exactly one of them yields.
  if (last != node.log().LastEntryId() || request.from < node.id()) {
    loss_.yields_until = loss_.paused_until;
  }
}

void EarlyElection::Step(raft::RawNode& node, TimePoint now, const std::function<Turn()>& turn) {
  due_ = TimePoint::max();
  if (!LeaderIsMissing(node, now) || !node.config().voters.Contains(node.id())) return;
  const Turn own = turn();
  if (own == Turn::kNever) return;
  const Duration slot = options_.heartbeat_interval / kTurnsPerHeartbeat;
  TimePoint first = loss_.begin;
  if (own == Turn::kLast) first += kHeadStartHeartbeats * options_.heartbeat_interval;
  Duration round = slot;
  for (const MemberId id : node.config().voters.incoming) {
    if (id == loss_.leader || id == node.id()) continue;
    round += slot;
    if (id < node.id() && !loss_.has_longer_log) first += slot;
  }
  due_ = std::max(first, loss_.paused_until);
  if (now < due_) return;
  node.Campaign();
  due_ = loss_.paused_until = now + round;
}

}  // namespace kvorum::server
