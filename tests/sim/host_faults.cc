#include "tests/sim/host_faults.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <vector>

#include "base/strings.h"
#include "features/join/protocol/messages.h"
#include "tests/sim/coverage.h"

namespace kvorum::sim {
namespace {

constexpr Duration kListRefreshInterval = std::chrono::seconds(3);
constexpr Duration kDrainRequestInterval = std::chrono::milliseconds(300);

CoveragePoint host_destroyed("fault: host destroyed");
CoveragePoint looks_dead("fault: live member cut off for --auto-join-replace-after");
CoveragePoint list_refreshed("outdated list replaced by one live address");

}  // namespace

HostFaults::HostFaults(const Settings* settings, SimulatedCluster* cluster)
    : settings_(*settings),
      cluster_(*cluster),
      scheduler_(cluster->scheduler()),
      draw_(scheduler_.NewRandom()),
      next_spare_(settings->founders) {}

void HostFaults::Run() {
  RefreshLists();
  for (const Duration end = scheduler_.Now() + settings_.fault_time; scheduler_.Now() < end;) {
    InjectOne();
    scheduler_.Sleep(draw_.Between(Duration(0), settings_.join.replace_after));
  }
  scheduler_.Sleep(last_cut_ends_ - scheduler_.Now());
  while (running_drains_ > 0) scheduler_.Sleep(kDrainRequestInterval);
  while (owed_successors_ > 0) StartNewcomer();
}

void HostFaults::InjectOne() {
  if (LiveVoters().empty()) return;
  if (owed_successors_ > 0 ? !draw_.OneIn(4) : unused_spares() > 1 && draw_.OneIn(3)) {
    StartNewcomer();
  }
  Node& victim = *draw_.OneOf(cluster_.ActiveNodes());
  if (victim.serving() && unused_spares() > owed_successors_ && draw_.OneIn(3)) {
    ++owed_successors_;
    if (!draw_.OneIn(4)) StartNewcomer();
    ++running_drains_;
    scheduler_.world().Post("drain", [this, &victim] {
      if (victim.serving()) Drain(victim);
      --running_drains_;
    });
  } else if (draw_.OneIn(2)) {
    if (unused_spares() > owed_successors_ && cluster_.CanLose(victim)) Destroy(victim);
  } else if (scheduler_.Now() >= last_cut_ends_ || draw_.OneIn(4)) {
    MakeLookDead(victim);
  }
}

void HostFaults::Destroy(Node& victim) {
  host_destroyed.Hit();
  scheduler_.Trace(StrCat("FAULT ", victim.name(), ": host destroyed"));
  victim.Retire();
  victim.Wipe();
  ++owed_successors_;
}

// The cut may end at any step of the replacement. Some leave the victim links to other followers.
void HostFaults::MakeLookDead(Node& victim) {
  looks_dead.Hit();
  Duration time = draw_.Between(settings_.join.replace_after, 3 * settings_.join.replace_after);
  // A whole replacement needs a newcomer and a long cut, which seldom coincide by chance.
  if (unused_spares() > owed_successors_ && draw_.OneIn(2)) {
    StartNewcomer();
    time += 4 * settings_.join.replace_after;
  }
  const bool is_partial = draw_.OneIn(3);
  last_cut_ends_ = std::max(last_cut_ends_, scheduler_.Now() + time);
  scheduler_.Trace(StrCat("FAULT ", victim.name(), is_partial ? ": partly" : ":", " cut off for ",
                          FormatSeconds(time)));
  for (size_t other = 0; other < cluster_.node_count(); ++other) {
    if (is_partial && !cluster_.node(other).leads() && draw_.OneIn(2)) continue;
    cluster_.network().Cut(victim.number(), other, time);
    cluster_.network().Cut(other, victim.number(), time);
  }
}

void HostFaults::Drain(Node& victim) {
  scheduler_.Trace(StrCat("FAULT ", victim.name(), ": drained"));
  const MemberId id = victim.member_id();
  victim.ExpectDrain();
  const auto removed = std::make_shared<bool>(false);
  const Duration end =
      scheduler_.Now() + draw_.Between(Duration(0), 6 * settings_.join.replace_after);
  while (!*removed && scheduler_.Now() < end) {
    Node& endpoint = draw_.OneIn(2) ? victim : *draw_.OneOf(cluster_.ActiveNodes());
    endpoint.RequestDrain(id,
                          [removed](const join::DrainState& state) { *removed |= state.removed; });
    scheduler_.Sleep(kDrainRequestInterval);
  }
  // The group terminates the host, whose peers may all be gone before it learns of its removal.
  if (!*removed) return;
  scheduler_.Sleep(draw_.Between(Duration(0), 2 * settings_.join.replace_after));
  if (victim.member_id() != id) return;
  victim.Retire();
  victim.Crash(Node::Ending::kPowerLoss);
}

// The list is that of the founders, which may be long gone, or has a single address.
void HostFaults::StartNewcomer() {
  if (owed_successors_ > 0) --owed_successors_;
  std::vector<Node*> listed;
  for (size_t number = 0; number < settings_.founders; ++number) {
    listed.push_back(&cluster_.node(number));
  }
  if (draw_.OneIn(2)) listed = {draw_.OneOf(cluster_.ActiveNodes())};
  Node& spare = cluster_.node(next_spare_++);
  scheduler_.Trace(StrCat("FAULT ", spare.name(), ": started as a newcomer"));
  spare.SetInitialCluster(SimulatedCluster::InitialClusterOf(listed), "new");
  spare.Enable();
}

void HostFaults::RefreshLists() {
  scheduler_.world().After(kListRefreshInterval, "dns", [this] { RefreshLists(); });
  const std::vector<Node*> voters = LiveVoters();
  for (Node* const node : cluster_.ActiveNodes()) {
    std::vector<Node*> others = voters;
    std::erase(others, node);
    const auto leads_to_cluster = [&](const server::MemberInfo& member) {
      const Node& listed = cluster_.NodeOf(member);
      return &listed != node && !listed.retired() && node->Lists(listed);
    };
    if (others.empty() || std::ranges::any_of(cluster_.members(), leads_to_cluster)) continue;
    list_refreshed.Hit();
    node->SetInitialCluster(SimulatedCluster::InitialClusterOf({draw_.OneOf(others)}), "new");
    node->Crash(Node::Ending::kExit);
  }
}

std::vector<Node*> HostFaults::LiveVoters() {
  std::vector<Node*> voters;
  for (const server::MemberInfo& member : cluster_.members()) {
    Node& node = cluster_.NodeOf(member);
    if (!member.is_learner && node.serving() && node.member_id() == member.id) {
      voters.push_back(&node);
    }
  }
  return voters;
}

bool HostFaults::IsMember(const Node& node) const {
  return std::ranges::count(cluster_.members(), node.member_id(), &server::MemberInfo::id) > 0;
}

bool HostFaults::HasHealed() {
  size_t running = 0;
  size_t newcomers = 0;
  for (Node* const node : cluster_.ActiveNodes()) {
    if (IsMember(*node) ? !node->serving() : node->process() == nullptr || node->HasWal()) {
      return false;
    }
    ++(IsMember(*node) ? running : newcomers);
  }
  const std::vector<server::MemberInfo>& members = cluster_.members();
  const auto voters = std::ranges::count(members, false, &server::MemberInfo::is_learner);
  // A dead learner stays until a newcomer appears.
  return LiveVoters().size() == static_cast<size_t>(voters) &&
         static_cast<uint64_t>(voters) >= settings_.join.size &&
         (running == members.size() || newcomers == 0);
}

void HostFaults::StopNewcomers() {
  for (Node* const node : cluster_.ActiveNodes()) {
    if (IsMember(*node)) continue;
    node->Retire();
    node->Crash(Node::Ending::kExit);
  }
}

}  // namespace kvorum::sim
