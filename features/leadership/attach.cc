#include "features/leadership/attach.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <algorithm>
#include <atomic>
#include <memory>

#include "base/log/log.h"
#include "base/strings.h"
#include "base/utf8.h"
#include "features/leadership/starvation_policy.h"
#include "features/leadership/transfer_policy.h"
#include "proto/kvorum.pb.h"
#include "server/calls/peer_service.h"
#include "server/health/peer_view.h"
#include "server/stages/raft_loop.h"
#include "server/state/replicated_state.h"
#include "server/wait/internal_call.h"

namespace kvorum::leadership {
namespace {

using server::peer::Report;

constexpr char kStarvedLeaderSubject[] = "leadership";

// OnPeerViewStep runs on the `timers` thread, and Lead on the Raft loop.
class LeadershipService final : public server::Extension {
 public:
  LeadershipService(const server::ExtensionHost& host, const Options& options)
      : host_(host),
        clock_(*host.deps.clock),
        self_(host.server.member_id()),
        priority_(options.priority),
        timeout_(std::chrono::milliseconds(host.server.config().election_timeout_ms)),
        policy_(self_, priority_, timeout_),
        starvation_(self_, timeout_) {}

  void OnTransferRequested(MemberId target, Term term) override {
    absl::MutexLock lock(&mutex_);
    choice_ = {.leader = target, .term = term + 1, .until = clock_.Now() + kChoiceLifetime};
  }

  int64_t RankSuccessor(const server::PeerFacts& voter) const override {
    return TransferPolicy::RankSuccessor(voter);
  }

  void AddToReport(Report* report) const override {
    report->priority = priority_;
    absl::MutexLock lock(&mutex_);
    const TimePoint now = clock_.Now();
    starvation_.AddToReport(now, report);
    if (now >= choice_.until) return;
    report->chosen_leader = choice_.leader;
    report->chosen_term = choice_.term;
  }

  void OnPeerViewStep() override {
    const Term term = host_.raft.term();
    const MemberId leader = host_.raft.leader();
    const server::PeerMap voters = server::VotersAmong(host_.peer_view.Current());
    const bool starved =
        leader == self_ && host_.conditions.Has(server::ConditionType::kMemberSlow, "cpu");
    if (!starved) host_.conditions.Clear(server::ConditionType::kMemberSlow, kStarvedLeaderSubject);
    const bool has_candidate = std::ranges::any_of(
        voters, [this](const auto& entry) { return entry.second.priority > priority_; });
    {
      absl::MutexLock lock(&mutex_);
      policy_.Observe(clock_.Now(), leader, voters);
      starvation_.Observe(clock_.Now(), voters);
      if (leader != self_ || !has_candidate) decision_ = {};
    }
    if (leader == self_) {
      // These reports can lead to a transfer or delay one. A starved member polls all peers anyway.
      for (const auto& [id, voter] : voters) {
        if (voter.priority > priority_ || (voter.report && voter.report->chosen_leader == self_)) {
          host_.peer_view.Poll(id, timeout_ / 4);
        }
      }
      if ((has_candidate || starved) && !busy_.exchange(true)) {
        host_.raft.Run([this, term, starved](raft::RawNode& node) { Lead(node, term, starved); });
      }
    } else if (priority_ > kDefaultPriority && voters.contains(leader) &&
               voters.at(leader).lacks_reports && !host_.state.membership().IsLearner(self_) &&
               !busy_.exchange(true)) {
      Follow(leader, term, voters);
    }
  }

  void CollectMetrics(metrics::Samples* samples) const override {
    samples->AddGauge("kvorum_leader_priority", "The value of --leader-priority.", priority_);
    samples->AddCounter(
        "kvorum_leader_priority_transfers_total",
        "The number of leadership transfers that this member has started because of "
        "--leader-priority.",
        static_cast<double>(transfers_.load()));
    samples->AddCounter(
        "kvorum_leader_starvation_transfers_total",
        "The number of leadership transfers that this member has started for lack of CPU time.",
        static_cast<double>(yields_.load()));
  }

  void Describe(kvorumpb::DescribeResponse* response) const override {
    kvorumpb::LeaderPriority& description = *response->mutable_leader_priority();
    description.set_priority(priority_);
    TransferPolicy::Decision decision;
    {
      absl::MutexLock lock(&mutex_);
      decision = decision_;
    }
    if (const auto preferred = host_.state.membership().Find(decision.preferred)) {
      description.set_obstacle(
          Utf8OrEscaped(StrCat("Member ", preferred->name, " ", decision.obstacle, ".")));
    }
  }

 private:
  struct Choice {
    MemberId leader;
    Term term;
    TimePoint until;
  };

  // Returns true if this starved leader has started a transfer.
  bool Yield(raft::RawNode& node, const server::PeerMap& voters) {
    const Report own = host_.peers.GetReport();
    StarvationPolicy::Decision decision;
    {
      absl::MutexLock lock(&mutex_);
      decision = starvation_.Decide(clock_.Now(), node.term(), own, voters);
    }
    if (decision.target == raft::kNone) {
      host_.conditions.Raise(
          {.type = server::ConditionType::kMemberSlow,
           .subject = kStarvedLeaderSubject,
           .members = {self_},
           .detail = StrCat("It keeps the leadership, because ", decision.obstacle, ".")});
      return false;
    }
    LOG_WARN("transferring leadership because this member lacks CPU time",
             {"local-member-id", HexId(self_)}, {"transferee-member-id", HexId(decision.target)});
    ++yields_;
    node.TransferLeader(decision.target);
    return true;
  }

  void Lead(raft::RawNode& node, Term term, bool starved) {
    busy_ = false;
    if (node.role() != raft::Role::kLeader || node.term() != term ||
        node.transferee() != raft::kNone) {
      return;
    }
    const server::PeerMap voters = server::VotersAmong(host_.peer_view.WithProgress(node));
    if (starved && Yield(node, voters)) return;
    MemberId target;
    {
      absl::MutexLock lock(&mutex_);
      decision_ = policy_.Decide(clock_.Now(), term, voters);
      target = decision_.target;
    }
    if (target == raft::kNone) return;
    LOG_INFO("transferring leadership to a member with a higher priority",
             {"local-member-id", HexId(self_)}, {"local-priority", priority_},
             {"transferee-member-id", HexId(target)},
             {"transferee-priority", voters.at(target).priority});
    ++transfers_;
    node.TransferLeader(target);
  }

  // A leader that knows no priorities still obeys a follower's request for a transfer. A follower
  // cannot see its own lag, but a linearizable read completes only once it has caught up.
  void Follow(MemberId leader, Term term, const TransferPolicy::Voters& voters) {
    const auto claim = [this, leader, term, voters](server::Error error) {
      const Report own = host_.peers.GetReport();
      const bool is_chosen = own.chosen_leader == leader && own.chosen_term == term;
      bool claims = false;
      if (!is_chosen) {
        absl::MutexLock lock(&mutex_);
        claims =
            policy_.Claims(clock_.Now(), error == server::Error::kOk && own.fault.empty(), voters);
      }
      busy_ = false;
      if (!claims) return;
      LOG_INFO("requesting the leadership from a leader that does not support --leader-priority",
               {"local-member-id", HexId(self_)}, {"current-leader-member-id", HexId(leader)});
      ++transfers_;
      host_.raft.Run([this, term](raft::RawNode& node) {
        if (node.term() == term) node.TransferLeader(self_);
      });
    };
    host_.server.ReadIndex(clock_.Now() + timeout_ / 2, server::NewInternalWait(claim));
  }

  const server::ExtensionHost host_;
  const Clock& clock_;
  const MemberId self_;
  const uint32_t priority_;
  const Duration timeout_;
  std::atomic<bool> busy_ = false;  // True while Lead or Follow is pending.
  std::atomic<uint64_t> transfers_ = 0;
  std::atomic<uint64_t> yields_ = 0;

  mutable absl::Mutex mutex_;
  TransferPolicy policy_ ABSL_GUARDED_BY(mutex_);
  TransferPolicy::Decision decision_ ABSL_GUARDED_BY(mutex_);
  StarvationPolicy starvation_ ABSL_GUARDED_BY(mutex_);
  Choice choice_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

void Attach(const server::ExtensionHost& host, const Options& options) {
  host.extensions.Add(std::make_unique<LeadershipService>(host, options));
}

}  // namespace kvorum::leadership
