#include "tests/sim/simulation.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <vector>

#include "base/strings.h"
#include "base/threads/notification.h"
#include "features/leadership/attach.h"
#include "features/leadership/transfer_policy.h"
#include "tests/sim/backup/simulated_backup.h"
#include "tests/sim/check/checkers.h"
#include "tests/sim/clients/workload.h"
#include "tests/sim/fault_injector.h"
#include "tests/sim/host_faults.h"
#include "tests/sim/membership_changer.h"
#include "tests/sim/procedures.h"
#include "tests/sim/settings.h"
#include "tests/sim/simulated_cluster.h"
#include "tests/sim/volume_faults.h"

namespace kvorum::sim {
namespace {

constexpr Duration kAwaitPollInterval = std::chrono::milliseconds(50);
// The limit for each of the steps after the faults have stopped.
constexpr Duration kLivenessTimeout = std::chrono::seconds(120);
constexpr Duration kLivenessPeriod = kLivenessTimeout / 4;
// In election timeouts, and longer than a member with few setbacks waits for the leadership.
constexpr int kSettledTimeouts = 15;

class Simulation {
 public:
  Simulation(uint64_t seed, Trace* trace)
      : scheduler_(seed, trace),
        draw_(scheduler_.NewRandom()),
        settings_(Settings::From(draw_)),
        history_(scheduler_.world().clock()),
        checkers_(&history_,
                  {.max_clock_rate = 1 + static_cast<double>(settings_.max_drift_ppm) / 1e6}),
        cluster_(&scheduler_, &settings_, &checkers_),
        workload_(&cluster_, &history_),
        membership_(&cluster_, &workload_),
        faults_(&scheduler_, &settings_, &cluster_, &membership_) {}

  Outcome Run() {
    scheduler_.SetDelays({.max_delay = settings_.delays.max_delay});
    scheduler_.SetInspector([this] {
      if (Node* const node = cluster_.CurrentNode()) node->Inspect();
      FailOnViolation();
    });
    const Status result = scheduler_.Run([this] { RunPhases(); });
    Outcome outcome{.simulated = scheduler_.Now(), .operations = history_.operations().size()};
    if (!result.ok()) {
      outcome.failure =
          StrCat(result.message(), "\nsettings: ", settings_.ToString(), cluster_.Describe());
    }
    return outcome;
  }

 private:
  void RunPhases() {
    scheduler_.Trace(settings_.ToString());
    if (settings_.backup) backup_.emplace(&settings_, &cluster_, &checkers_);
    cluster_.Start();
    workload_.Start();
    if (!settings_.faults_during_bootstrap) AwaitAllServing();
    InjectFaults();
    checkers_.OnFaultsStopped();
    // Each leader must itself observe a member's silence for ten election timeouts to replace it.
    if (settings_.auto_join()) workload_.StopLeadershipTransfers();
    if (hosts_) {
      AwaitReplacements();
    } else if (settings_.auto_join()) {
      AwaitAllPromoted();
    }
    AwaitStableMembership();
    const std::vector<MemberId> voters = FinishClients();
    Await("the members have not reached the same index", [this] { return Converged(); });
    checkers_.Finish(voters, catch_up_time_);
    FailOnViolation();
    if (backup_) {
      Await("the backup is behind", [this] { return backup_->CaughtUp(); });
      backup_->CheckRestores();
      FailOnViolation();
    }
    CheckLeadershipSettles();
    if (Procedures::Supports(settings_)) Procedures(&cluster_, &workload_).Run();
  }

  void InjectFaults() {
    if (backup_) backup_->StartFaults();
    if (!settings_.auto_join()) return faults_.Run();
    Notification volumes_done;
    scheduler_.world().Post("volume faults", [&] {
      if (settings_.volume_faults) VolumeFaults(&settings_, &cluster_).Run();
      volumes_done.Notify();
    });
    Notification hosts_done;
    scheduler_.world().Post("host faults", [&] {
      if (settings_.replaces_hosts()) hosts_.emplace(&settings_, &cluster_).Run();
      hosts_done.Notify();
    });
    faults_.Run();
    volumes_done.Wait();
    hosts_done.Wait();
  }

  void AwaitReplacements() {
    // A change that was decided during the faults may still be on its way.
    for (std::vector<server::MemberInfo> before;
         before != cluster_.members() || !hosts_->HasHealed();) {
      Await("the cluster has not regained its size", [this] { return hosts_->HasHealed(); });
      before = cluster_.members();
      scheduler_.Sleep(Network::kMaxMessageDelay);
    }
    hosts_->StopNewcomers();
  }

  // A voter with the highest priority must get the leadership, and then keep it.
  void CheckLeadershipSettles() {
    std::vector<Node*> voters;
    for (const server::MemberInfo& member : cluster_.members()) {
      if (!member.is_learner) voters.push_back(&cluster_.NodeOf(member));
    }
    const auto priority_of = [this](const Node* node) {
      return settings_.PriorityOf(node->number());
    };
    const auto [lowest, highest] = std::ranges::minmax(voters, {}, priority_of);
    if (priority_of(lowest) == priority_of(highest)) return;
    const Duration timeout = std::chrono::milliseconds(settings_.config.election_timeout_ms);
    const Node* leader = nullptr;
    const auto is_preferred = [&, top = priority_of(highest)] {
      const auto found = std::ranges::find_if(voters, &Node::leads);
      leader = found == voters.end() ? nullptr : *found;
      return leader != nullptr && priority_of(leader) == top;
    };
    // The operator's last transfer holds for a while, and then its successor may have to wait.
    if (!WaitFor(leadership::kChoiceLifetime + leadership::TransferPolicy::kCalmTimeouts * timeout,
                 is_preferred)) {
      scheduler_.Fail("leadership: no voter with the highest priority has become the leader");
    }
    const Term term = leader->term();
    scheduler_.Sleep(kSettledTimeouts * timeout);
    if (!leader->leads() || leader->term() != term) {
      scheduler_.Fail(StrCat("leadership: ", leader->name(), " has lost it without a fault"));
    }
  }

  void AwaitAllPromoted() {
    Await("a node has not become a voter", [this] {
      const std::vector<server::MemberInfo>& members = cluster_.members();
      return members.size() == cluster_.ActiveNodes().size() &&
             std::all_of(members.begin(), members.end(), [this](const server::MemberInfo& member) {
               return !member.is_learner && cluster_.NodeOf(member).member_id() == member.id;
             });
    });
  }

  void AwaitAllServing() {
    Await("a member is not serving", [this] {
      // A SIGTERM outlasts the faults while its member waits for a leadership transfer to time out.
      const auto keeps_serving = [](const Node* node) {
        return node->serving() && !node->stopping();
      };
      return !cluster_.members().empty() &&
             std::ranges::all_of(cluster_.ActiveNodes(), keeps_serving);
    });
  }

  void AwaitStableMembership() {
    Await("a membership change is hanging", [this] { return membership_.idle(); });
    AwaitAllServing();
    if (!membership_.has_requested()) return;
    // A change whose RPC has failed may still be in a queue, on the network or in the log.
    for (std::vector<server::MemberInfo> before; before != cluster_.members();) {
      before = cluster_.members();
      scheduler_.Sleep(Network::kMaxMessageDelay);
      Await("the members have not reached the same index", [this] { return Converged(); });
      AwaitAllServing();
    }
    // A removed member cannot always learn of its removal, and its clients would wait forever.
    for (size_t number = 0; number < cluster_.node_count(); ++number) {
      if (cluster_.node(number).retired()) cluster_.node(number).Crash(Node::Ending::kExit);
    }
  }

  // Returns the voters, each of which has then served a write and a read.
  std::vector<MemberId> FinishClients() {
    workload_.Stop();
    std::vector<MemberId> voters;
    for (const server::MemberInfo& member : cluster_.members()) {
      if (member.is_learner) continue;
      voters.push_back(member.id);
      workload_.Probe(cluster_.NodeOf(member).number());
    }
    if (!WaitUntil([this] { return workload_.done(); })) {
      Stuck(StrCat("clients are hanging: ", workload_.Unfinished()));
    }
    return voters;
  }

  // Returns true if every member has applied what any member had applied at the first call.
  bool Converged() {
    const std::vector<Node*> nodes = cluster_.ActiveNodes();
    if (target_ == Index(0)) {
      for (const Node* const node : nodes) target_ = std::max(target_, node->applied());
    }
    const bool converged = std::all_of(nodes.begin(), nodes.end(), [this](const Node* node) {
      return node->applied() >= target_;
    });
    if (converged) target_ = Index(0);
    return converged;
  }

  // Returns the number of entries between the members that have applied the most and the fewest.
  uint64_t Lag() {
    const std::vector<Node*> nodes = cluster_.ActiveNodes();
    const auto [last, first] = std::ranges::minmax(nodes, {}, &Node::applied);
    return first->applied().value() - last->applied().value();
  }

  bool WaitFor(Duration timeout, const std::function<bool()>& condition) {
    const Duration deadline = scheduler_.Now() + timeout;
    while (!condition()) {
      if (scheduler_.Now() > deadline) return false;
      scheduler_.Sleep(kAwaitPollInterval);
    }
    return true;
  }

  // Returns false after the liveness timeout. With tiny replication limits, a member may receive
  // only one entry per round trip. The clients then slow down after the first period, and the wait
  // continues for as long as each period reduces the lag.
  bool WaitUntil(const std::function<bool()>& condition) {
    const bool limited = settings_.LimitsReplication();
    for (Duration waited = kLivenessPeriod;; waited += kLivenessPeriod) {
      const uint64_t former_lag = Lag();
      const Duration start = scheduler_.Now();
      const bool met = WaitFor(kLivenessPeriod, condition);
      const bool catching_up = limited && Lag() < former_lag;
      if (catching_up) catch_up_time_ += scheduler_.Now() - start;
      if (met) return true;
      if (limited) workload_.Throttle();
      if (waited >= kLivenessTimeout && !catching_up) return false;
    }
  }

  void Await(std::string_view problem, const std::function<bool()>& condition) {
    if (!WaitUntil(condition)) Stuck(problem);
  }

  // Prefers a safety violation in the history, which may be the cause.
  [[noreturn]] void Stuck(std::string_view problem) {
    checkers_.CheckSafety();
    FailOnViolation();
    scheduler_.Fail(
        StrCat("liveness: after ", FormatSeconds(kLivenessTimeout), " without faults, ", problem));
  }

  void FailOnViolation() {
    if (checkers_.violations().empty()) return;
    const Violation& first = checkers_.violations().front();
    scheduler_.Fail(StrCat(first.property, ": ", first.detail));
  }

  SeededScheduler scheduler_;
  Draw draw_;
  const Settings settings_;
  History history_;
  Checkers checkers_;
  SimulatedCluster cluster_;
  Workload workload_;
  MembershipChanger membership_;
  FaultInjector faults_;
  std::optional<HostFaults> hosts_;
  std::optional<SimulatedBackup> backup_;
  Index target_;
  // How long the lag has shrunk under tiny replication limits. The liveness check omits this time.
  Duration catch_up_time_ = Duration::zero();
};

}  // namespace

Outcome Simulate(uint64_t seed, Trace* trace) {
  // The simulation is leaked, because the members and clients that it has leaked refer to it.
  static Simulation* const simulation = new Simulation(seed, trace);
  return simulation->Run();
}

}  // namespace kvorum::sim
