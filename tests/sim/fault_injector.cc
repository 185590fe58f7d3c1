#include "tests/sim/fault_injector.h"

#include <algorithm>
#include <string>

#include "base/strings.h"
#include "tests/sim/coverage.h"

namespace kvorum::sim {
namespace {

constexpr Duration kShortestFault = std::chrono::milliseconds(200);
constexpr Duration kLongestFault = std::chrono::seconds(6);
// A stall of the Raft loop lasts for several round trips, but less than any election timeout.
constexpr Duration kShortestRaftStall = std::chrono::milliseconds(100);
constexpr Duration kLongestRaftStall = std::chrono::milliseconds(200);
constexpr Duration kShortestCongestion = std::chrono::milliseconds(20);
constexpr Duration kLongestCongestion = std::chrono::milliseconds(600);
// Less than the distance of a slow link, so that the victim's last messages are still in transit.
constexpr Duration kRightAfter = std::chrono::milliseconds(1);

CoveragePoint process_crashed("fault: crash");
CoveragePoint crashed_at_disk_operation("fault: crash at a disk operation");
CoveragePoint crashed_in_rare_procedure("fault: crash at a rare disk operation");
CoveragePoint cluster_lost_power("fault: power loss on all nodes");
CoveragePoint power_lost_in_gap("fault: power loss on a slow member that had applied early");
CoveragePoint process_paused("fault: pause");
CoveragePoint raft_loop_stalled("fault: raft loop stalled");
CoveragePoint backend_read_stalled("fault: backend read stalled");
CoveragePoint partitioned("fault: partition");
CoveragePoint partitioned_one_way("fault: one-way partition");
CoveragePoint pair_isolated("fault: leader cut off with one follower of five members");
CoveragePoint stream_congested("fault: stream congested");
CoveragePoint acknowledgements_delayed("fault: acknowledgements delayed");
CoveragePoint two_disks_slow("fault: two disks slow");
CoveragePoint power_lost_after_sending("fault: power loss on a leader after it had sent");

}  // namespace

FaultInjector::FaultInjector(SeededScheduler* scheduler, const Settings* settings,
                             SimulatedCluster* cluster, MembershipChanger* membership)
    : scheduler_(*scheduler),
      settings_(*settings),
      cluster_(*cluster),
      membership_(*membership),
      draw_(scheduler->NewRandom()) {
  struct Kind {
    Fault fault;
    int64_t max_weight;
  };
  using F = FaultInjector;
  static constexpr Kind kKinds[] = {{&F::Crash, 6},
                                    {&F::CutPowerAfterSending, 4},
                                    {&F::CrashAfterEarlyCommit, 3},
                                    {&F::CrashAtDiskOperation, 8},
                                    {&F::CrashInRareProcedure, 4},
                                    {&F::CutPowerEverywhere, 1},
                                    {&F::Restart, 2},
                                    {&F::Pause, 4},
                                    {&F::StallRaftLoop, 2},
                                    {&F::Isolate, 6},
                                    {&F::Split, 3},
                                    {&F::IsolateLeaderWithFollower, 4},
                                    {&F::CutOneWay, 3},
                                    {&F::DegradeNetwork, 2},
                                    {&F::CongestStream, 2},
                                    {&F::DelayAcknowledgements, 4},
                                    {&F::SlowDownDisk, 3},
                                    {&F::SlowDownTwoDisks, 2},
                                    {&F::CutPowerBesideSlowDisks, 3},
                                    {&F::StallBackendReads, 3},
                                    {&F::FillDisk, 3},
                                    {&F::FillDisksAtOperation, 5},
                                    {&F::FailDisk, 2},
                                    {&F::Corrupt, 3},
                                    {&F::ChangeMembership, 6}};
  while (enabled_.empty()) {
    for (const Kind& kind : kKinds) {
      if (draw_.OneIn(2)) continue;
      enabled_.insert(enabled_.end(), draw_.Between(1, kind.max_weight), kind.fault);
    }
  }
  cluster_.SetMilestoneListener(std::bind_front(&FaultInjector::OnMilestone, this));
}

// ---- When and where ----

void FaultInjector::Run() {
  running_ = true;
  scheduler_.SetDelays(settings_.delays);
  cluster_.network().SetBackgroundLoss(settings_.background_loss);
  SetWalTears(settings_.wal_tears);
  for (const Duration end = scheduler_.Now() + settings_.fault_time; scheduler_.Now() < end;) {
    InjectOne();
    scheduler_.Sleep(draw_.Between(Duration(0), 2 * settings_.fault_interval));
  }
  running_ = false;
  ambushes_.clear();
  scheduler_.SetDelays({.max_delay = settings_.delays.max_delay});
  cluster_.network().SetBackgroundLoss({});
  SetWalTears({});
  for (size_t number = 0; number < cluster_.node_count(); ++number) {
    cluster_.node(number).disk().Disarm();
    cluster_.node(number).CorruptAtNextStart(false);
  }
  scheduler_.Sleep(last_fault_ends_ - scheduler_.Now());
  scheduler_.Trace("the faults have stopped");
}

void FaultInjector::SetWalTears(const WalTears& tears) {
  for (size_t number = 0; number < cluster_.node_count(); ++number) {
    Node& node = cluster_.node(number);
    node.disk().SetWalTears(tears, [&node] { node.Crash(Node::Ending::kPowerLoss); });
  }
}

void FaultInjector::InjectOne() {
  const Fault fault = draw_.OneOf(enabled_);
  if (draw_.OneIn(2)) return (this->*fault)(PickVictim());
  ambushes_.push_back(
      {.milestone = static_cast<Milestone>(draw_.Below(kCommonMilestones)), .fault = fault});
}

void FaultInjector::OnMilestone(Node& node, Milestone milestone) {
  // An ambush would come too late, because Raft handles a received snapshot at once.
  if (running_ && milestone == Milestone::kSnapshot &&
      draw_.OneIn(settings_.snapshot_stall_one_in)) {
    StallRaftLoop(node);
  }
  const auto ambush = std::find_if(ambushes_.begin(), ambushes_.end(),
                                   [&](const Ambush& one) { return one.milestone == milestone; });
  if (ambush == ambushes_.end() || draw_.OneIn(3)) return;
  const Duration delay = draw_.LogUniform(std::chrono::microseconds(10), ambush->max_delay);
  scheduler_.world().After(delay, "fault", [this, &node, fault = ambush->fault] {
    if (running_) (this->*fault)(node);
  });
  ambushes_.erase(ambush);
}

Node* FaultInjector::Leader() {
  const std::vector<Node*> nodes = cluster_.ActiveNodes();
  const auto leader = std::find_if(nodes.begin(), nodes.end(), std::mem_fn(&Node::leads));
  return leader != nodes.end() ? *leader : nullptr;
}

Node& FaultInjector::PickVictim() {
  Node* const leader = Leader();
  return leader != nullptr && draw_.OneIn(3) ? *leader : *draw_.OneOf(cluster_.ActiveNodes());
}

Node& FaultInjector::PickOther(Node& node) {
  std::vector<Node*> others = cluster_.ActiveNodes();
  std::erase(others, &node);
  return others.empty() ? node : *draw_.OneOf(others);
}

Duration FaultInjector::Begin(const Node& victim, std::string_view what) {
  const Duration time = draw_.LogUniform(kShortestFault, kLongestFault);
  last_fault_ends_ = std::max(last_fault_ends_, scheduler_.Now() + time);
  scheduler_.Trace(StrCat("FAULT ", victim.name(), ": ", what, " for ", FormatSeconds(time)));
  return time;
}

// ---- Processes ----

Node::Ending FaultInjector::DrawEnding() {
  return draw_.OneIn(3) ? Node::Ending::kExit : Node::Ending::kPowerLoss;
}

void FaultInjector::Crash(Node& victim) {
  process_crashed.Hit();
  victim.Crash(DrawEnding());
}

void FaultInjector::CutPowerAfterSending(Node&) {
  ambushes_.push_back(
      {.milestone = draw_.OneOf({Milestone::kUnsyncedAppend, Milestone::kAnnouncement}),
       .fault = &FaultInjector::CutLeadersPower,
       .max_delay = kRightAfter});
}

void FaultInjector::CutLeadersPower(Node& victim) {
  power_lost_after_sending.Hit();
  victim.Crash(Node::Ending::kPowerLoss);
}

// The follower restarts with a commit index below an entry that its clients may have seen.
void FaultInjector::CrashAfterEarlyCommit(Node&) {
  ambushes_.push_back({.milestone = Milestone::kEarlyCommit,
                       .fault = &FaultInjector::Crash,
                       .max_delay = kRightAfter});
}

void FaultInjector::CrashAtDiskOperation(Node& victim) {
  const std::string path_part = draw_.OneOf<const char*>({"", "", "/wal", "/snap", "/store"});
  const int64_t nth = draw_.Between(1, draw_.OneOf<int64_t>({3, 20}));
  victim.disk().CrashAt(nth, path_part, [&victim, ending = DrawEnding()] {
    crashed_at_disk_operation.Hit();
    victim.Crash(ending);
  });
}

// Some files change only in a bootstrap, a repair or a snapshot installation. One victim would
// seldom get there, so every node is armed.
void FaultInjector::CrashInRareProcedure(Node&) {
  const std::string pattern = draw_.OneOf<const char*>(
      {"mkdir", "rmdir", ".snap.db", "STORE", ".broken", "checkpoint-", "link to"});
  for (Node* const node : cluster_.ActiveNodes()) {
    node->disk().RunAt(draw_.Between(1, 4), pattern, [this, node, ending = DrawEnding()] {
      if (!running_) return;
      crashed_in_rare_procedure.Hit();
      node->Crash(ending);
    });
  }
}

void FaultInjector::CutPowerEverywhere(Node&) {
  cluster_lost_power.Hit();
  for (Node* const node : cluster_.ActiveNodes()) node->Crash(Node::Ending::kPowerLoss);
}

void FaultInjector::Restart(Node& victim) {
  scheduler_.Trace(StrCat("FAULT ", victim.name(), ": SIGTERM"));
  victim.Terminate();
}

void FaultInjector::Pause(Node& victim) {
  process_paused.Hit();
  victim.Pause(Begin(victim, "paused"));
}

// Afterwards, the loop handles in one batch the messages that it normally handles one by one. The
// duplicates stand for responses that are still in transit, and keep the peers sending meanwhile.
void FaultInjector::StallRaftLoop(Node& victim) {
  raft_loop_stalled.Hit();
  const Duration time = draw_.Between(kShortestRaftStall, kLongestRaftStall);
  scheduler_.Trace(
      StrCat("FAULT ", victim.name(), ": raft loop stalled for ", FormatSeconds(time)));
  victim.PauseThread("raft", time);
  cluster_.network().RepeatLastMessages(victim.number(), time);
}

// Requests that start together reach the leader while the first of them is uncommitted.
void FaultInjector::ChangeMembership(Node&) {
  if (settings_.auto_join()) return;  // See VolumeFaults.
  for (int operators = draw_.OneOf({1, 1, 2, 3}); operators > 0; --operators) {
    scheduler_.world().Post("operator", [this] { membership_.ChangeOne(); });
  }
}

// ---- The network ----

void FaultInjector::CutBothWays(size_t one, size_t other, Duration time) {
  cluster_.network().Cut(one, other, time);
  cluster_.network().Cut(other, one, time);
}

void FaultInjector::Isolate(Node& victim) {
  partitioned.Hit();
  const Duration time = Begin(victim, "isolated");
  for (size_t other = 0; other < cluster_.node_count(); ++other) {
    CutBothWays(victim.number(), other, time);
  }
}

// A bridge is a node that still reaches both sides.
void FaultInjector::Split(Node& victim) {
  partitioned.Hit();
  std::vector<size_t> with = {victim.number()};
  std::vector<size_t> without;
  std::string names;
  for (size_t other = 0; other < cluster_.node_count(); ++other) {
    const bool bridge = draw_.OneIn(5);
    if (other == victim.number() || bridge) continue;
    const bool joins = draw_.OneIn(3);
    (joins ? with : without).push_back(other);
    StrAppend(&names, joins ? " +" : " -", cluster_.node(other).name());
  }
  const Duration time = Begin(victim, StrCat("partitioned", names));
  for (const size_t one : with) {
    for (const size_t other : without) CutBothWays(one, other, time);
  }
}

// Of five members, the other three elect a successor and write, while the two still agree on the
// former term.
void FaultInjector::IsolateLeaderWithFollower(Node&) {
  Node* const leader = Leader();
  if (leader == nullptr) return;
  if (cluster_.members().size() >= 5) pair_isolated.Hit();
  const Node& follower = PickOther(*leader);
  const Duration time = Begin(*leader, StrCat("isolated with ", follower.name()));
  for (size_t other = 0; other < cluster_.node_count(); ++other) {
    if (other == leader->number() || other == follower.number()) continue;
    CutBothWays(leader->number(), other, time);
    CutBothWays(follower.number(), other, time);
  }
}

void FaultInjector::CutOneWay(Node& victim) {
  partitioned_one_way.Hit();
  const bool outgoing = draw_.OneIn(2);
  std::vector<size_t> others;
  std::string what = outgoing ? "cannot send to" : "cannot receive from";
  for (size_t other = 0; other < cluster_.node_count(); ++other) {
    if (other == victim.number() || draw_.OneIn(4)) continue;
    others.push_back(other);
    StrAppend(&what, " ", cluster_.node(other).name());
  }
  const Duration time = Begin(victim, what);
  for (const size_t other : others) {
    const size_t self = victim.number();
    cluster_.network().Cut(outgoing ? self : other, outgoing ? other : self, time);
  }
}

void FaultInjector::DegradeNetwork(Node& victim) {
  const PacketLoss loss{.drop_one_in = draw_.OneOf<uint64_t>({0, 2, 5}),
                        .duplicate_one_in = draw_.OneOf<uint64_t>({0, 3}),
                        .delay_one_in = draw_.OneOf<uint64_t>({0, 1, 3})};
  cluster_.network().Degrade(victim.number(), loss, Begin(victim, "lossy network"));
}

// The other stream of the same link overtakes it.
void FaultInjector::CongestStream(Node& victim) {
  stream_congested.Hit();
  const bool appends = draw_.OneIn(2);
  const Duration delay = draw_.LogUniform(kShortestCongestion, kLongestCongestion);
  const Duration time =
      Begin(victim, StrCat(appends ? "appends" : "messages", " late by ", FormatSeconds(delay)));
  const auto stream = appends ? Network::Stream::kAppends : Network::Stream::kMessages;
  for (size_t other = 0; other < cluster_.node_count(); ++other) {
    if (!draw_.OneIn(4)) cluster_.network().Congest(victim.number(), other, stream, delay, time);
  }
}

// One follower commits long before the leader learns of it. The other followers confirm the
// leader's reads meanwhile, but are late with their own entries.
void FaultInjector::DelayAcknowledgements(Node&) {
  Node* const leader = Leader();
  if (leader == nullptr) return;
  acknowledgements_delayed.Hit();
  const Node& ahead = PickOther(*leader);
  const Duration delay = draw_.LogUniform(kShortestCongestion, kLongestCongestion);
  const Duration time = Begin(ahead, StrCat("acknowledgements late by ", FormatSeconds(delay)));
  Network& network = cluster_.network();
  network.Congest(ahead.number(), leader->number(), Network::Stream::kMessages, delay, time);
  for (Node* const node : cluster_.ActiveNodes()) {
    if (node == leader || node == &ahead) continue;
    if (draw_.OneIn(2)) {
      node->disk().SlowDown(time, delay);
    } else {
      network.Congest(leader->number(), node->number(), Network::Stream::kAppends, delay, time);
    }
  }
}

// ---- Disks ----

void FaultInjector::SlowDownDisk(Node& victim) {
  const Duration delay = draw_.LogUniform(std::chrono::milliseconds(20), std::chrono::seconds(4));
  victim.disk().SlowDown(Begin(victim, StrCat("disk slower by ", FormatSeconds(delay))), delay);
}

// If they are the followers of three, the leader has announced entries that cannot commit.
void FaultInjector::SlowDownTwoDisks(Node& victim) {
  two_disks_slow.Hit();
  SlowDownDisk(victim);
  SlowDownDisk(PickOther(victim));
}

// Any set of members loses power at once, while some have applied entries before their sync.
void FaultInjector::CutPowerBesideSlowDisks(Node& victim) {
  for (Node* const node : cluster_.ActiveNodes()) {
    if (node == &victim || draw_.OneIn(6)) SlowDownDisk(*node);
  }
  scheduler_.world().After(draw_.LogUniform(kShortestFault, 5 * kShortestFault), "fault", [this] {
    for (Node* const node : cluster_.ActiveNodes()) {
      if (!running_ || draw_.OneIn(3)) continue;
      if (node->has_gap()) power_lost_in_gap.Hit();
      node->Crash(Node::Ending::kPowerLoss);
    }
  });
}

// A read that has found its revisions in the index blocks, while writes and compactions continue.
// Few reads miss the cache, so every node is armed.
void FaultInjector::StallBackendReads(Node&) {
  for (Node* const node : cluster_.ActiveNodes()) {
    node->disk().RunAtBackendRead([this, node] {
      if (!running_) return;
      backend_read_stalled.Hit();
      scheduler_.Sleep(Begin(*node, "backend read stalled"));
    });
  }
}

void FaultInjector::FillDisk(Node& victim) { victim.disk().Fill(Begin(victim, "disk full")); }

// The disk fills up in the middle of a procedure, after its checks for free space have passed.
void FaultInjector::FillDisksAtOperation(Node&) {
  const std::string operation =
      draw_.OneOf<const char*>({"mkdir", "mkdir", "mkdir", "create", "rename", "preallocate"});
  for (Node* const node : cluster_.ActiveNodes()) {
    if (operation != "mkdir" && draw_.OneIn(2)) continue;  // A directory is rarely created.
    node->disk().RunAt(1, operation, [this, node] {
      if (running_) FillDisk(*node);
    });
  }
}

void FaultInjector::FailDisk(Node& victim) {
  scheduler_.Trace(StrCat("FAULT ", victim.name(), ": I/O error armed"));
  victim.disk().InjectError();
}

void FaultInjector::Corrupt(Node& victim) {
  if (settings_.auto_join()) return;  // See VolumeFaults.
  victim.CorruptAtNextStart(true);
  draw_.OneIn(4) ? Restart(victim) : Crash(victim);
}

}  // namespace kvorum::sim
