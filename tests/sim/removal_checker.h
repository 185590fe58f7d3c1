#pragma once
// RemovalChecker follows the removals that one member proposes, and its Raft messages. It fails the
// run if a member is removed as dead although, in this leader's term, its responses have never
// paused for --auto-join-replace-after. It also fails if a drained leader removes itself.

#include <map>

#include "raft/raft.h"
#include "server/extension/host.h"
#include "tests/sim/scheduler/scheduler.h"

namespace kvorum::sim {

class RemovalChecker final : public server::Extension, public server::ProposalGate {
 public:
  // `scheduler` must outlive the member.
  RemovalChecker(const server::ExtensionHost& host, Duration replace_after, Scheduler* scheduler);

  void OnSent(const raft::Message& message);
  void OnReceived(const raft::Message& message);

  void OnPropose(const raftpb::ConfChange& change, const std::shared_ptr<const server::Caller>&,
                 TimePoint, Proceed proceed) override;
  void OnPropose(const etcdserverpb::InternalRaftRequest&,
                 const std::shared_ptr<const server::Caller>&, size_t, TimePoint,
                 Proceed proceed) override {
    proceed(server::Error::kOk);
  }
  void OnForward(const raftpb::ConfChange&, const server::Caller*) override {}

 private:
  struct Silence {
    TimePoint since;
    // A member may return between the leader's last sample and its removal.
    Duration longest{0};
  };
  Silence& SilenceOf(MemberId id);

  const MemberId self_;
  const Clock& clock_;
  const Duration min_silence_;
  Scheduler& scheduler_;
  Term term_;  // That of the member's last campaign.
  TimePoint campaign_began_;
  std::map<MemberId, Silence> silences_;
};

}  // namespace kvorum::sim
