#include "tests/sim/simulated_cluster.h"

#include <absl/strings/str_join.h>

#include <algorithm>

#include "base/log/log_setup.h"
#include "base/strings.h"
#include "server/fatal.h"

namespace kvorum::sim {
namespace {

constexpr Duration kMembershipPollInterval = std::chrono::milliseconds(200);

SimulatedCluster* cluster_of_process = nullptr;

void ReceiveLogLine(log::Level, std::string_view msg, log::Fields fields) {
  cluster_of_process->scheduler().Trace(StrCat(msg, " ", log::FormatFields(fields)));
  if (Node* const node = cluster_of_process->CurrentNode()) node->OnLogLine(msg);
}

}  // namespace

SimulatedCluster::SimulatedCluster(SeededScheduler* scheduler, const Settings* settings,
                                   Observer* observer)
    : scheduler_(*scheduler),
      settings_(*settings),
      network_(scheduler, settings->founders + settings->spares, settings->network_latency,
               settings->distances),
      // Until the founders' own entries are applied, the membership is incomplete.
      members_index_(settings->founders - 1) {
  const Node::Deps deps{.scheduler = scheduler,
                        .settings = settings,
                        .network = &network_,
                        .observer = observer,
                        .listeners = &listeners_,
                        .on_milestone = [this](Node& node, Milestone milestone) {
                          if (on_milestone_) on_milestone_(node, milestone);
                        }};
  for (size_t number = 0; number < settings->founders + settings->spares; ++number) {
    nodes_.push_back(std::make_unique<Node>(number, deps));
  }
  cluster_of_process = this;
  log::Redirect(ReceiveLogLine);
  server::SetFatalHandlerForTest([this](std::string_view msg) {
    if (Node* const node = CurrentNode()) node->OnFatal(msg);
    scheduler_.Fail(msg);
  });
}

SimulatedCluster::~SimulatedCluster() {
  server::SetFatalHandlerForTest({});
  log::Redirect(nullptr);
}

std::string SimulatedCluster::InitialClusterOf(const std::vector<Node*>& nodes) {
  return absl::StrJoin(nodes, ",", [](std::string* out, const Node* node) {
    StrAppend(out, node->name(), "=", Network::PeerUrl(node->number()));
  });
}

void SimulatedCluster::Start() {
  std::vector<Node*> founders;
  for (size_t number = 0; number < settings_.founders; ++number) founders.push_back(&node(number));
  for (Node* const founder : founders) {
    founder->SetInitialCluster(InitialClusterOf(founders), "new");
    founder->Enable();
  }
  FollowMembership();
}

void SimulatedCluster::FollowMembership() {
  if (!follows_) return;
  scheduler_.world().After(kMembershipPollInterval, "operator", [this] { FollowMembership(); });
  for (const auto& node : nodes_) {
    if (node->applied() <= members_index_) continue;
    members_index_ = node->applied();
    members_ = node->Members();
    members_source_ = node.get();
  }
  if (settings_.auto_join()) return;
  std::vector<Node*> listed;
  for (const server::MemberInfo& member : members_) {
    ids_[listed.emplace_back(&NodeOf(member))->number()] = member.id;
  }
  for (Node* const joiner : listed) {
    if (joiner->number() < settings_.founders) continue;
    joiner->SetInitialCluster(InitialClusterFor(*joiner), "existing");
    joiner->Enable();
  }
  for (const auto& [number, id] : ids_) {
    for (const auto& witness : nodes_) {
      if (witness->HasRemoved(id)) node(number).Retire();
    }
  }
}

std::string SimulatedCluster::InitialClusterFor(const Node& joiner) {
  std::vector<server::MemberInfo> members = members_;
  // A leader can exit before the others learn that its removal is committed. They accept only their
  // own list, and may need the joiner's vote to elect a successor.
  if (members_source_->retired() && !joiner.has_started_raft()) {
    const Node* const newest = std::ranges::max(ActiveNodes(), {}, &Node::applied);
    if (newest->applied() >= Index(settings_.founders)) members = newest->Members();
    if (members != members_) scheduler_.Trace("a joiner gets the list of a remaining member");
  }
  std::vector<std::string> urls;
  for (const server::MemberInfo& member : members) {
    for (const std::string& url : member.peer_urls) {
      urls.push_back(StrCat(NodeOf(member).name(), "=", url));
    }
  }
  return absl::StrJoin(urls, ",");
}

Node* SimulatedCluster::CurrentNode() {
  const Process* const current = &scheduler_.current();
  for (const auto& node : nodes_) {
    if (node->process() == current) return node.get();
  }
  return nullptr;
}

Node& SimulatedCluster::NodeOf(const server::MemberInfo& member) {
  return node(network_.NodeAt(member.peer_urls).value());
}

std::vector<Node*> SimulatedCluster::ActiveNodes() {
  std::vector<Node*> active;
  for (const auto& node : nodes_) {
    if (node->enabled() && !node->retired()) active.push_back(node.get());
  }
  return active;
}

bool SimulatedCluster::IsIntact(const server::MemberInfo& member) {
  const Node& node = NodeOf(member);
  return node.serving() && node.member_id() == member.id && node.Members() == members_;
}

bool SimulatedCluster::CanLose(const Node& victim) {
  size_t voters = 0;
  size_t intact_voters = 0;
  for (const server::MemberInfo& member : members_) {
    const Node& node = NodeOf(member);
    const bool intact = IsIntact(member) && &node != &victim && !node.expects_drain();
    // The promotion of a lost learner may already be in the log.
    if (!member.is_learner || !intact) ++voters;
    if (!member.is_learner && intact) ++intact_voters;
  }
  return intact_voters > voters / 2;
}

std::string SimulatedCluster::Describe() const {
  std::string text;
  for (const auto& node : nodes_) {
    if (node->enabled()) StrAppend(&text, "\n  ", node->Describe());
  }
  return text;
}

}  // namespace kvorum::sim
