#pragma once
// TickAdvance fast-forwards the election ticks of a starting member, which shortens the leaderless
// period of members that start together. A member with fewer than two connected peers does not
// fast-forward, because its election would only be disruptive. It is a job of the `timers` stage.

#include <optional>

#include "base/log/log.h"
#include "server/config.h"
#include "server/membership/membership.h"
#include "server/peer/peers.h"
#include "server/stages/job_stage.h"
#include "server/stages/raft_loop.h"

namespace kvorum::server {

class TickAdvance final : public Job {
 public:
  // How long and how often a starting member checks for connected peers.
  static constexpr Duration kWindow = std::chrono::seconds(5);
  static constexpr Duration kInterval = std::chrono::milliseconds(50);

  // The arguments must outlive the job's steps. `peers` is null if there are no other members.
  TickAdvance(const Config& config, const Membership& membership, Peers* peers, RaftLoop& raft)
      : config_(config), membership_(membership), peers_(peers), raft_(raft) {}

  TimePoint Step(TimePoint now) override {
    if (peers_ == nullptr || !config_.initial_election_tick_advance) return TimePoint::max();
    if (!until_) until_ = now + kWindow;
    int active = 0;
    for (const MemberInfo& member : membership_.Members()) {
      if (member.id != membership_.self() && peers_->ActiveSince(member.id)) ++active;
    }
    if (active <= 1) return now < *until_ ? now + kInterval : TimePoint::max();
    const int ticks = static_cast<int>(config_.election_ticks()) - 2;
    LOG_INFO("initialized peer connections; fast-forwarding election ticks",
             {"local-member-id", HexId(membership_.self())}, {"forward-ticks", ticks},
             {"active-remote-members", active});
    raft_.Run([ticks](raft::RawNode& node) {
      if (node.leader() != raft::kNone) return;
      for (int i = 0; i < ticks; ++i) node.Tick();
    });
    return TimePoint::max();
  }

 private:
  const Config& config_;
  const Membership& membership_;
  Peers* const peers_;
  RaftLoop& raft_;
  std::optional<TimePoint> until_;
};

}  // namespace kvorum::server
