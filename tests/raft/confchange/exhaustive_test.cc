// Applies every change of up to three steps to every configuration that three members can reach,
// and compares the result with a model that tracks only each member's role.

#include <gtest/gtest.h>

#include <array>
#include <deque>
#include <map>
#include <set>

#include "raft/confchange/changer.h"
#include "raft/confchange/restore.h"

namespace kvorum::raft::confchange {
namespace {

constexpr ProgressLimits kTightLimits{.max_inflight_messages = 4, .max_inflight_bytes = 0};
constexpr uint64_t kIds = 3;

// ---- The model ----

enum class Is : uint8_t { kNothing, kVoter, kLearner };
using Ids = std::set<uint64_t>;

struct Model {
  std::map<uint64_t, Is> roles;  // The roles after leaving any joint configuration.
  Ids outgoing;                  // Non-empty in a joint configuration.
  bool auto_leave = false;

  bool joint() const { return !outgoing.empty(); }
  Ids All(Is role) const {
    Ids out;
    for (const auto& [id, is] : roles) {
      if (is == role) out.insert(id);
    }
    return out;
  }
};

struct Action {
  enum Kind : uint8_t { kSimple, kEnter, kEnterAuto, kLeave } kind = kSimple;
  std::vector<Single> changes;
};

size_t Moved(const Ids& a, const Ids& b) {
  size_t n = 0;
  for (uint64_t id = 1; id <= kIds; ++id) n += a.count(id) != b.count(id) ? 1 : 0;
  return n;
}

// Applies `action` to the model. Returns nullopt if it is rejected.
std::optional<Model> Do(const Model& from, const Action& action) {
  Model to = from;
  if (action.kind == Action::kLeave) {
    if (!from.joint()) return std::nullopt;
    to.outgoing.clear();
    to.auto_leave = false;
    return to;
  }
  if (from.joint()) return std::nullopt;
  for (const Single& c : action.changes) {
    if (c.id == MemberId(0) || c.type == raftpb::ConfChangeUpdateNode) continue;
    to.roles[c.id.value()] = c.type == raftpb::ConfChangeAddNode          ? Is::kVoter
                             : c.type == raftpb::ConfChangeAddLearnerNode ? Is::kLearner
                                                                          : Is::kNothing;
  }
  if (to.All(Is::kVoter).empty()) return std::nullopt;
  if (action.kind == Action::kSimple) {
    if (Moved(from.All(Is::kVoter), to.All(Is::kVoter)) > 1) return std::nullopt;
    return to;
  }
  to.outgoing = from.All(Is::kVoter);
  to.auto_leave = action.kind == Action::kEnterAuto;
  return to;
}

StatusOr<Result> Do(const Result& from, const Action& action) {
  const Changer changer(from, Index(7), kTightLimits);
  if (action.kind == Action::kLeave) return changer.LeaveJoint();
  if (action.kind == Action::kSimple) return changer.Simple(action.changes);
  return changer.EnterJoint(action.kind == Action::kEnterAuto, action.changes);
}

// ---- The configuration, on which both must agree ----

Ids ToIds(const quorum::MajorityConfig& set) {
  Ids out;
  for (MemberId id : set) out.insert(id.value());
  return out;
}

Ids ToIds(const std::set<MemberId>& set) {
  Ids out;
  for (MemberId id : set) out.insert(id.value());
  return out;
}

void ExpectSame(const Result& r, const Model& model) {
  Ids learners = model.All(Is::kLearner);
  Ids staged;
  for (uint64_t id : model.outgoing) {
    if (learners.erase(id) > 0) staged.insert(id);
  }
  Ids members = model.outgoing;
  for (uint64_t id = 1; id <= kIds; ++id) {
    const auto it = model.roles.find(id);
    if (it != model.roles.end() && it->second != Is::kNothing) members.insert(id);
  }
  EXPECT_EQ(ToIds(r.config.voters.incoming), model.All(Is::kVoter));
  EXPECT_EQ(ToIds(r.config.voters.outgoing), model.outgoing);
  EXPECT_EQ(ToIds(r.config.learners), learners);
  EXPECT_EQ(ToIds(r.config.learners_next), staged);
  EXPECT_EQ(r.config.auto_leave, model.auto_leave);
  Ids with_progress;
  for (const auto& [id, pr] : r.progress) {
    with_progress.insert(id.value());
    EXPECT_EQ(pr.is_learner(), learners.count(id.value()) > 0);
  }
  EXPECT_EQ(with_progress, members);
  EXPECT_TRUE(CheckInvariants(r).ok());
}

// Returns true if the members in the bit mask `set` form a quorum.
bool IsQuorum(const tracker::Config& config, uint32_t set) {
  for (const auto* half : {&config.voters.incoming, &config.voters.outgoing}) {
    size_t n = 0;
    for (MemberId id : *half) n += set >> id.value() & 1;
    if (!half->empty() && n * 2 <= half->size()) return false;
  }
  return true;
}

// Every quorum of one configuration shares a member with every quorum of the next.
void ExpectOverlap(const tracker::Config& before, const tracker::Config& after) {
  for (uint32_t a = 0; a < 2u << kIds; ++a) {
    for (uint32_t b = 0; b < 2u << kIds; ++b) {
      if ((a & b) == 0) {
        EXPECT_FALSE(IsQuorum(before, a) && IsQuorum(after, b))
            << before.ToString() << " to " << after.ToString();
      }
    }
  }
}

std::vector<Single> AllSteps() {
  std::vector<Single> out;
  for (uint64_t id = 1; id <= kIds; ++id) {
    for (const auto type : {raftpb::ConfChangeAddNode, raftpb::ConfChangeRemoveNode,
                            raftpb::ConfChangeAddLearnerNode}) {
      out.push_back({.type = type, .id = MemberId(id)});
    }
  }
  return out;
}

std::vector<Action> AllActions() {
  std::vector<std::vector<Single>> sequences{
      {},
      {{.type = raftpb::ConfChangeAddNode, .id = MemberId(0)}},  // refused by the application
      {{.type = raftpb::ConfChangeUpdateNode, .id = MemberId(1)}}};
  for (const Single& first : AllSteps()) {
    sequences.push_back({first});
    for (const Single& second : AllSteps()) {
      sequences.push_back({first, second});
      for (const Single& third : AllSteps()) sequences.push_back({first, second, third});
    }
  }
  std::vector<Action> out{{.kind = Action::kLeave, .changes = {}}};
  for (const auto kind : {Action::kSimple, Action::kEnter, Action::kEnterAuto}) {
    for (const auto& sequence : sequences) out.push_back({.kind = kind, .changes = sequence});
  }
  return out;
}

TEST(ConfChangeExhaustiveTest, EveryChangeOfEveryReachableConfiguration) {
  const std::vector<Action> actions = AllActions();
  const Single first{.type = raftpb::ConfChangeAddNode, .id = MemberId(1)};
  auto start = Changer({}, Index(7), kTightLimits).Simple({&first, 1});
  ASSERT_TRUE(start.ok());
  std::set<std::string> seen{start->config.ToString()};
  std::deque<std::pair<Result, Model>> todo;
  todo.emplace_back(*std::move(start), Model{.roles = {{1, Is::kVoter}}});
  int refused = 0;
  while (!todo.empty() && !HasFailure()) {
    const auto [from, model] = std::move(todo.front());
    todo.pop_front();
    const auto restored = Restore(from.config.ToConfState(), Index(7), kTightLimits);
    ASSERT_TRUE(restored.ok());
    EXPECT_EQ(restored->config, from.config);
    for (const Action& action : actions) {
      const auto result = Do(from, action);
      const auto expected = Do(model, action);
      ASSERT_EQ(result.ok(), expected.has_value()) << from.config.ToString();
      if (!result.ok()) {
        ++refused;
        continue;
      }
      ExpectSame(*result, *expected);
      ExpectOverlap(from.config, result->config);
      if (seen.insert(result->config.ToString()).second) todo.emplace_back(*result, *expected);
    }
  }
  // There are 19 assignments of voter, learner or non-member with at least one voter. Each also
  // occurs in joint configurations, with 7 sets of outgoing voters and with or without auto-leave.
  EXPECT_EQ(seen.size(), 19u + 2u * 7u * 19u);
  EXPECT_GT(refused, 0);
}

}  // namespace
}  // namespace kvorum::raft::confchange
