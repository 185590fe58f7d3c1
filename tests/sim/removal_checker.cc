#include "tests/sim/removal_checker.h"

#include <algorithm>

#include "base/strings.h"
#include "features/join/protocol/survey.h"
#include "features/join/replaced_members.h"
#include "features/join/service/drain.h"
#include "tests/sim/scheduler/trace.h"

namespace kvorum::sim {

// A stalled Raft loop can take two samples at the same moment, which costs one interval.
RemovalChecker::RemovalChecker(const server::ExtensionHost& host, Duration replace_after,
                               Scheduler* scheduler)
    : self_(host.server.member_id()),
      clock_(*host.deps.clock),
      min_silence_(replace_after - join::ElectionTimeout(host.server.config()) /
                                       join::FollowerHealth::kSamplesPerTimeout),
      scheduler_(*scheduler) {
  host.extensions.SetGate(this);
}

void RemovalChecker::OnSent(const raft::Message& message) {
  if (message.type != raft::MessageType::kVote || message.term <= term_) return;
  term_ = message.term;
  campaign_began_ = clock_.Now();
  silences_.clear();
}

void RemovalChecker::OnReceived(const raft::Message& message) {
  if (message.type == raft::MessageType::kHeartbeatResp && message.term == term_) {
    SilenceOf(message.from).since = clock_.Now();
  }
}

RemovalChecker::Silence& RemovalChecker::SilenceOf(MemberId id) {
  Silence& silence = silences_.try_emplace(id, Silence{.since = campaign_began_}).first->second;
  silence.longest = std::max<Duration>(silence.longest, clock_.Now() - silence.since);
  return silence;
}

void RemovalChecker::OnPropose(const raftpb::ConfChange& change,
                               const std::shared_ptr<const server::Caller>&, TimePoint,
                               Proceed proceed) {
  const MemberId id(change.node_id());
  if (change.context() == join::kReplacedContext && SilenceOf(id).longest < min_silence_) {
    scheduler_.Fail(StrCat("removal: member ", HexId(id), " counts as dead after a silence of ",
                           FormatSeconds(SilenceOf(id).longest)));
  }
  if (change.context() == join::kDrainedContext && id == self_) {
    scheduler_.Fail(StrCat("removal: the drained member ", HexId(id), " still leads"));
  }
  proceed(server::Error::kOk);
}

}  // namespace kvorum::sim
