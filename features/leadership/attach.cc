#include "features/leadership/attach.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <algorithm>
#include <atomic>
#include <functional>
#include <memory>

#include "base/log/log.h"
#include "base/strings.h"
#include "base/utf8.h"
#include "features/leadership/voter_reports.h"
#include "proto/kvorum.pb.h"
#include "server/bootstrap/replicated_state.h"
#include "server/peer/peers.h"
#include "server/stages/apply_stage.h"
#include "server/stages/job_stage.h"
#include "server/stages/raft_loop.h"
#include "server/wait/internal_call.h"

namespace kvorum::leadership {
namespace {

// Returns true if a leader with the condition would serve its cluster badly.
bool UnfitsToLead(const server::Condition& condition, MemberId self) {
  using Type = server::ConditionType;
  if (condition.type == Type::kStateDiverged || condition.type == Type::kDuplicateMember) {
    return std::ranges::find(condition.members, self) != condition.members.end();
  }
  return condition.type == Type::kDirectoryLost || condition.type == Type::kDiskStalled ||
         condition.type == Type::kDiskFailing;
}

// Step runs on the `timers` thread, and Lead on the Raft loop.
class PriorityService final : public server::Extension,
                              public server::ApplyObserver,
                              public server::Job {
 public:
  PriorityService(const server::ExtensionHost& host, const Options& options, PriorityPort* port)
      : host_(host),
        clock_(*host.deps.clock),
        self_(host.server.member_id()),
        priority_(options.priority),
        timeout_(std::chrono::milliseconds(host.server.config().election_timeout_ms)),
        reports_({.self = self_,
                  .priority = priority_,
                  .election_timeout = timeout_,
                  .clock = &clock_,
                  .active_since = std::bind_front(&server::Peers::ActiveSince, host.deps.peers),
                  .conditions = &host.conditions,
                  .port = port,
                  .on_first_report = [this] { RunSoon(); }}),
        policy_(self_, priority_, timeout_) {
    port->ServeReports([this] { return OwnReport(); });
  }

  void OnElected() override { RunSoon(); }

  void OnTransferRequested(MemberId target, Term term) override {
    absl::MutexLock lock(&mutex_);
    choice_ = {.leader = target, .term = term + 1, .until = clock_.Now() + kChoiceLifetime};
  }

  // A voter that has only just connected may be far behind.
  int64_t RankSuccessor(MemberId voter) const override {
    const std::optional<TimePoint> since = host_.deps.peers->ActiveSince(voter);
    if (!since || clock_.Now() - *since < timeout_) return -1;
    absl::MutexLock lock(&mutex_);
    return policy_.RankSuccessor(voter, voters_);
  }

  using Extension::Step;
  TimePoint Step(TimePoint now) override {
    const Term term = host_.raft.term();
    const MemberId leader = host_.raft.leader();
    TransferPolicy::Voters voters = reports_.Update(host_.state.membership().Members(), term);
    if (voters.empty()) return now + timeout_;
    const bool has_candidate = std::ranges::any_of(
        voters, [this](const auto& entry) { return entry.second.priority > priority_; });
    {
      absl::MutexLock lock(&mutex_);
      policy_.Observe(now, leader, voters);
      voters_ = voters;
      if (leader != self_ || !has_candidate) decision_ = {};
    }
    if (leader == self_) {
      for (const auto& [id, voter] : voters) reports_.Poll(id);
      if (has_candidate && !busy_.exchange(true)) {
        host_.raft.Run([this, term, voters](raft::RawNode& node) { Lead(node, term, voters); });
      }
    } else if (!host_.state.membership().IsLearner(self_)) {
      reports_.PollAsFollower(leader, voters);
      if (priority_ > kDefaultPriority && voters.contains(leader) &&
          voters.at(leader).lacks_reports && !busy_.exchange(true)) {
        Follow(leader, term, voters);
      }
    }
    return now + timeout_ / TransferPolicy::kSamplesPerTimeout;
  }

  void CollectMetrics(metrics::Samples* samples) const override {
    samples->AddGauge("kvorum_leader_priority", "The value of --leader-priority.", priority_);
    samples->AddCounter(
        "kvorum_leader_priority_transfers_total",
        "The number of leadership transfers that this member has started because of "
        "--leader-priority.",
        static_cast<double>(transfers_.load()));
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

  std::string OwnFault() const {
    for (const server::Condition& condition : host_.conditions.Active()) {
      if (UnfitsToLead(condition, self_)) return server::ConditionName(condition.type);
    }
    for (const auto& alarm : host_.state.alarms().Get(etcdserverpb::CORRUPT)) {
      if (MemberId(alarm.memberid()) == self_) return "corrupt";
    }
    if (host_.lacks_space()) return "disk_full";
    return host_.ready() && !host_.raft.fenced() ? "" : "not_ready";
  }

  Report OwnReport() const {
    Report report{.id = self_,
                  .priority = priority_,
                  .fault = OwnFault(),
                  .applied = host_.apply.applied(),
                  .connected_voters = 1};
    for (const server::MemberInfo& member : host_.state.membership().Members()) {
      if (member.is_learner || member.id == self_) continue;
      if (host_.deps.peers->ActiveSince(member.id)) ++report.connected_voters;
    }
    absl::MutexLock lock(&mutex_);
    if (clock_.Now() < choice_.until) {
      report.chosen_leader = choice_.leader;
      report.chosen_term = choice_.term;
    }
    return report;
  }

  void Lead(raft::RawNode& node, Term term, TransferPolicy::Voters voters) {
    busy_ = false;
    if (node.role() != raft::Role::kLeader || node.term() != term ||
        node.transferee() != raft::kNone) {
      return;
    }
    for (const auto& [id, progress] : node.GetStatus().progress) {
      if (!voters.contains(id) || progress.is_learner()) continue;
      voters[id].responded = progress.recent_active() || progress.was_active();
      voters[id].match = progress.match();
    }
    MemberId target;
    {
      absl::MutexLock lock(&mutex_);
      decision_ = policy_.Decide(clock_.Now(), term, node.committed(), voters);
      target = decision_.target;
    }
    if (target == raft::kNone) return;
    LOG_INFO("transferring leadership to a member with a higher priority",
             {"local-member-id", HexId(self_)}, {"local-priority", priority_},
             {"transferee-member-id", HexId(target)},
             {"transferee-priority", voters[target].priority});
    ++transfers_;
    node.TransferLeader(target);
  }

  // A leader that knows no priorities still obeys a follower's request for a transfer. A follower
  // cannot see its own lag, but a linearizable read completes only once it has caught up.
  void Follow(MemberId leader, Term term, const TransferPolicy::Voters& voters) {
    const auto claim = [this, leader, term, voters](server::Error error) {
      const Report own = OwnReport();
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
  VoterReports reports_;
  std::atomic<bool> busy_ = false;  // True while Lead or Follow is pending.
  std::atomic<uint64_t> transfers_ = 0;

  mutable absl::Mutex mutex_;
  TransferPolicy policy_ ABSL_GUARDED_BY(mutex_);
  TransferPolicy::Decision decision_ ABSL_GUARDED_BY(mutex_);
  TransferPolicy::Voters voters_ ABSL_GUARDED_BY(mutex_);  // As the last Step saw them.
  Choice choice_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

void Attach(const server::ExtensionHost& host, const Options& options, PriorityPort* port) {
  auto& service = host.extensions.Add(std::make_unique<PriorityService>(host, options, port));
  host.extensions.Observe(&service);
  host.timers.Add(service);
}

}  // namespace kvorum::leadership
