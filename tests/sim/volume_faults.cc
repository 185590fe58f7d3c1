#include "tests/sim/volume_faults.h"

#include <algorithm>
#include <chrono>
#include <vector>

#include "base/strings.h"
#include "tests/sim/coverage.h"

namespace kvorum::sim {
namespace {

CoveragePoint volume_wiped("fault: volume wiped");
CoveragePoint wiped_in_bootstrap("fault: volume wiped during bootstrap");
CoveragePoint majority_detached("fault: all volumes but one detached");
CoveragePoint spare_started("fault: spare node started with --auto-join");

}  // namespace

VolumeFaults::VolumeFaults(const Settings* settings, SimulatedCluster* cluster)
    : settings_(*settings),
      cluster_(*cluster),
      scheduler_(cluster->scheduler()),
      draw_(scheduler_.NewRandom()) {}

void VolumeFaults::Run() {
  const Duration end = scheduler_.Now() + settings_.fault_time;
  // The founders write their WALs within moments of each other, so that needs a close watch.
  for (int64_t strikes = draw_.Between(1, 2); strikes > 0 && InBootstrap();) {
    if (scheduler_.Now() >= end) return;
    if (StrikeBootstrap()) --strikes;
    scheduler_.Sleep(draw_.Between(Duration(0), std::chrono::milliseconds(50)));
  }
  while (scheduler_.Now() < end) {
    InjectOne();
    scheduler_.Sleep(draw_.Between(Duration(0), std::chrono::seconds(1)));
  }
}

// Wipes either one founder, or all but one that has written its WAL.
bool VolumeFaults::StrikeBootstrap() {
  const std::vector<Node*> nodes = cluster_.ActiveNodes();
  const auto founded = std::ranges::find_if(nodes, &Node::HasWal);
  if (!draw_.OneIn(founded == nodes.end() ? 1000 : 2)) return false;
  wiped_in_bootstrap.Hit();
  if (founded == nodes.end() || draw_.OneIn(3)) {
    draw_.OneOf(nodes)->Wipe();
    return true;
  }
  for (Node* const node : nodes) {
    if (node != *founded) node->Wipe();
  }
  return true;
}

void VolumeFaults::InjectOne() {
  if (draw_.OneIn(cluster_.ActiveNodes().size() == 1 ? 3 : 30)) return StartSpare();
  if (!has_detached_ && draw_.OneIn(4)) return DetachMajority();
  Node& victim = *draw_.OneOf(cluster_.ActiveNodes());
  // A member that is joining is hit rarely, so that most joins finish.
  if (!cluster_.CanLose(victim) || (!victim.serving() && !draw_.OneIn(15))) return;
  if (!victim.serving() || draw_.OneIn(4)) {
    volume_wiped.Hit();
    // A joiner may have been removed already, so that no peer dials it, and a spare may list only
    // a founder that it has replaced. Either then waits for an operator to complete its list.
    const auto is_listed = [&](const server::MemberInfo& member) {
      const Node& other = cluster_.NodeOf(member);
      return &other != &victim && victim.Lists(other);
    };
    const bool founder = victim.number() < settings_.founders;
    if (founder ? !victim.serving() : std::ranges::none_of(cluster_.members(), is_listed)) {
      victim.SetInitialCluster(SimulatedCluster::InitialClusterOf(cluster_.ActiveNodes()), "new");
    }
    return victim.Wipe();
  }
  victim.CorruptAtNextStart(true);
  victim.Crash(Node::Ending::kExit);
}

bool VolumeFaults::InBootstrap() {
  return std::ranges::none_of(cluster_.ActiveNodes(), &Node::has_started_raft);
}

// The list of a spare node leads to one founder or to all, and may or may not name the node itself.
void VolumeFaults::StartSpare() {
  if (settings_.replaces_hosts()) return;  // See HostFaults.
  std::vector<Node*> listed;
  const size_t founders = draw_.OneIn(3) ? 1 : settings_.founders;
  for (size_t number = 0; number < founders; ++number) listed.push_back(&cluster_.node(number));
  for (size_t number = settings_.founders; number < cluster_.node_count(); ++number) {
    Node& spare = cluster_.node(number);
    if (spare.enabled()) continue;
    if (draw_.OneIn(2)) listed.push_back(&spare);
    spare_started.Hit();
    scheduler_.Trace(StrCat("FAULT ", spare.name(), ": started as a spare"));
    spare.SetInitialCluster(SimulatedCluster::InitialClusterOf(listed), "new");
    spare.Enable();
    if (draw_.OneIn(2)) return;
  }
}

// The empty members must wait, and neither found a cluster nor change the survivor's.
void VolumeFaults::DetachMajority() {
  const std::vector<server::MemberInfo> members = cluster_.members();
  const auto is_intact_voter = [this](const server::MemberInfo& member) {
    return !member.is_learner && cluster_.IsIntact(member);
  };
  if (members.size() < std::max<size_t>(settings_.founders, 2) ||
      !std::ranges::all_of(members, is_intact_voter)) {
    return;
  }
  const Node& survivor = cluster_.node(draw_.Below(settings_.founders));
  if (!survivor.serving()) return;
  majority_detached.Hit();
  has_detached_ = true;
  const auto attach = [&](bool attached) {
    for (const server::MemberInfo& member : members) {
      Node& node = cluster_.NodeOf(member);
      if (&node != &survivor) node.SetVolumeAttached(attached);
    }
  };
  attach(false);
  scheduler_.Sleep(draw_.Between(std::chrono::seconds(4), std::chrono::seconds(12)));
  attach(true);
}

}  // namespace kvorum::sim
