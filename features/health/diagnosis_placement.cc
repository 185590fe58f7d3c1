// The rules about --auto-join-size, the replacement of dead members, and --leader-priority.

#include <algorithm>
#include <set>
#include <utility>

#include "base/strings.h"
#include "features/health/diagnosis_rules.h"

namespace kvorum::health {
namespace {

// If two members claim to lead, returns the one with the later term.
const Member* FindLeader(const ClusterView& view) {
  const Member* leader = nullptr;
  for (const Member& member : view.members) {
    if (RoleOf(member) != Role::kLeader) continue;
    if (leader == nullptr || member.state->term > leader->state->term) leader = &member;
  }
  return leader;
}

std::set<std::string> RejectedNewcomers(const ClusterView& view) {
  std::set<std::string> rejected;
  for (const Member& member : view.members) {
    if (!member.state || !member.state->replacement) continue;
    const std::vector<std::string>& texts = member.state->replacement->rejected_newcomers;
    rejected.insert(texts.begin(), texts.end());
  }
  return rejected;
}

void DiagnoseDeadVoters(const ClusterView& view, const ReplacementState& state,
                        Findings* findings) {
  if (state.dead_voters.empty()) return;
  const std::string dead =
      StrCat("The leader has not reached ", MembersText(view, state.dead_voters),
             " for so long that a replacement is due");
  const std::set<std::string> rejected = RejectedNewcomers(view);
  if (state.successor != MemberId()) {
    findings->push_back(
        NewFinding("replacement-running", state.dead_voters,
                   StrCat(dead, ". The successor, ", MembersText(view, {state.successor}),
                          ", is promoted once it has caught up.")));
  } else if (state.newcomers > 0 || !rejected.empty()) {
    const std::string& obstacle = state.newcomers > 0 ? state.obstacle : *rejected.begin();
    findings->push_back(
        NewFinding("replacement-waiting", state.dead_voters,
                   StrCat(dead, ", and a newcomer waits: ", QuotedText(obstacle), ".")));
    findings->back().remedy =
        "If this persists, follow the `next-step` in the newcomer's server log.";
  } else {
    findings->push_back(NewFinding("replacement-waiting", state.dead_voters,
                                   dead + ", and no newcomer is waiting to take over."));
  }
}

void DiagnoseTargetSize(const ClusterView& view, const ReplacementState& state,
                        Findings* findings) {
  if (!view.list_error.empty()) return;
  const auto voters =
      static_cast<uint64_t>(std::ranges::count(view.members, false, &Member::is_learner));
  const std::string counts = StrCat("The cluster has ", CountText(voters, "voting member"),
                                    ", but --auto-join-size is ", state.size);
  if (voters < state.size) {
    findings->push_back(NewFinding("size-below-target", {}, counts + "."));
  } else if (voters > state.size) {
    const bool replaces = voters - 1 == state.size;
    findings->push_back(NewFinding("size-above-target", {},
                                   counts + (replaces ? "." : ", so no dead member is replaced.")));
    if (replaces) findings->back().severity = Severity::kNotice;
  } else if (state.newcomers > 0 && state.dead_voters.empty()) {
    findings->push_back(NewFinding(
        "newcomer-waiting", {},
        StrCat(CountText(state.newcomers, "newcomer"),
               state.newcomers == 1 ? " waits: " : " wait: ", QuotedText(state.obstacle), ".")));
  }
}

// Only the leader's settings count, so a difference makes the behavior depend on who leads.
void DiagnoseReplacementSettings(const ClusterView& view, Findings* findings) {
  std::set<std::pair<uint64_t, int64_t>> settings;
  std::vector<std::string> descriptions;
  for (const Member& member : view.members) {
    if (!member.state || member.state->program == Program::kUnknown) continue;
    const ReplacementState state = member.state->replacement.value_or(ReplacementState());
    settings.emplace(state.size, state.replace_after_milliseconds);
    descriptions.push_back(
        state.size == 0
            ? StrCat(NameOf(member), " has none")
            : StrCat(NameOf(member), " has (", state.size, ", ",
                     static_cast<double>(state.replace_after_milliseconds) / 1000, "s)"));
  }
  if (settings.size() < 2) return;
  findings->push_back(
      NewFinding("replacement-settings-differ", {},
                 StrCat("The members differ in --auto-join-size or --auto-join-replace-after: ",
                        ListText(descriptions), ". Only the leader's values apply.")));
}

void DiagnoseReplacedCopies(const ClusterView& view, Findings* findings) {
  for (const Member& member : view.members) {
    if (!member.state || member.state->replaced_copies.empty()) continue;
    findings->push_back(
        NewFinding("replaced-copy", {member.id},
                   StrCat("Member ", NameOf(member), " keeps old data in ",
                          QuotedText(ListText(member.state->replaced_copies)), ".")));
  }
}

void DiagnosePriorities(const ClusterView& view, const Member& leader, Findings* findings) {
  const std::optional<uint32_t> priority = PriorityOf(leader);
  if (!priority) return;
  std::vector<MemberId> preferred;
  for (const Member& member : view.members) {
    if (!member.is_learner && PriorityOf(member) > priority) preferred.push_back(member.id);
  }
  if (preferred.empty()) return;
  const std::string obstacle = QuotedText(leader.state->priority_obstacle);
  findings->push_back(NewFinding(
      "leader-not-preferred", preferred,
      StrCat("Member ", NameOf(leader), " leads with priority ", *priority, ", although ",
             MembersText(view, preferred), preferred.size() == 1 ? " has" : " have",
             " a higher one.", obstacle.empty() ? "" : " ", obstacle)));
}

}  // namespace

void DiagnosePlacement(const ClusterView& view, Findings* findings) {
  if (const Member* const leader = FindLeader(view)) {
    if (const std::optional<ReplacementState>& state = leader->state->replacement) {
      DiagnoseDeadVoters(view, *state, findings);
      DiagnoseTargetSize(view, *state, findings);
    }
    DiagnosePriorities(view, *leader, findings);
  }
  for (const std::string& text : RejectedNewcomers(view)) {
    findings->push_back(NewFinding("newcomer-rejected", {},
                                   StrCat("A newcomer cannot join: ", QuotedText(text), ".")));
  }
  DiagnoseReplacementSettings(view, findings);
  DiagnoseReplacedCopies(view, findings);
}

}  // namespace kvorum::health
