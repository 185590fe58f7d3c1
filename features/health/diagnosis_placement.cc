// The rules about --auto-join-size, the replacement of dead members, and --leader-priority.

#include <algorithm>
#include <set>
#include <utility>

#include "base/strings.h"
#include "features/health/diagnosis_rules.h"

namespace kvorum::health {
namespace {

constexpr char kDisposableHostsPage[] = "docs/disposable-hosts.md#status";

// If two members claim to lead, returns the one with the later term.
const Member* FindLeader(const ClusterView& view) {
  const Member* leader = nullptr;
  for (const Member& member : view.members) {
    if (RoleOf(member) != Role::kLeader) continue;
    if (leader == nullptr || member.state->term > leader->state->term) leader = &member;
  }
  return leader;
}

void DiagnoseDeadVoters(const ClusterView& view, const ReplacementState& state,
                        Findings* findings) {
  if (state.dead_voters.empty()) return;
  Finding finding = {
      .code = "replacement-running",
      .members = state.dead_voters,
      .summary = StrCat("The leader has not reached ", MembersText(view, state.dead_voters),
                        " for --auto-join-replace-after"),
      .page = kDisposableHostsPage};
  if (state.successor != MemberId()) {
    StrAppend(&finding.summary, ". The successor, ", MembersText(view, {state.successor}),
              ", is promoted once it has caught up.");
    finding.remedy =
        "Wait, and do not restart a working member until the replacement has ended. If another "
        "finding shows that the successor cannot catch up, repair or stop its host.";
  } else if (state.newcomers > 0) {
    finding.code = "replacement-waiting";
    StrAppend(&finding.summary, ", and a newcomer waits: ", QuotedText(state.obstacle), ".");
    finding.remedy = "If this persists, follow the `next-step` in the newcomer's server log.";
  } else {
    finding.code = "replacement-waiting";
    finding.summary += ", and no newcomer is waiting to take over.";
    finding.remedy =
        "If the member is still running, repair its connection to the leader. Otherwise, start a "
        "new host with the same settings. If a new host is running, its server log says why it has "
        "not reached the leader.";
  }
  findings->push_back(std::move(finding));
}

void DiagnoseTargetSize(const ClusterView& view, const ReplacementState& state,
                        Findings* findings) {
  if (!view.list_error.empty()) return;
  const auto voters =
      static_cast<uint64_t>(std::ranges::count(view.members, false, &Member::is_learner));
  const std::string counts = StrCat("The cluster has ", CountText(voters, "voting member"),
                                    ", but --auto-join-size is ", state.size);
  if (voters < state.size) {
    findings->push_back(
        {.code = "size-below-target",
         .summary = counts + ".",
         .remedy = "Start more hosts with the same settings, unless they are already joining.",
         .page = kDisposableHostsPage});
  } else if (voters > state.size) {
    const bool replaces = voters - 1 == state.size;
    findings->push_back(
        {.severity = replaces ? Severity::kNotice : Severity::kWarning,
         .code = "size-above-target",
         .summary = counts + (replaces ? "." : ", so no dead member is replaced."),
         .remedy = "Unless a replacement is in progress, remove the surplus with `etcdctl member "
                   "remove`, or raise the size on all members.",
         .page = kDisposableHostsPage});
  } else if (state.newcomers > 0 && state.dead_voters.empty()) {
    findings->push_back(
        {.severity = Severity::kNotice,
         .code = "newcomer-waiting",
         .summary =
             StrCat(CountText(state.newcomers, "newcomer"),
                    state.newcomers == 1 ? " waits: " : " wait: ", QuotedText(state.obstacle), "."),
         .remedy =
             "A spare needs no action, and joins when a voter is dead or removed. If it waits for "
             "another reason than the size, follow the `next-step` in its server log.",
         .page = kDisposableHostsPage});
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
      {.code = "replacement-settings-differ",
       .summary = StrCat("The members differ in --auto-join-size or --auto-join-replace-after: ",
                         ListText(descriptions), ". Only the leader's values apply."),
       .remedy = "Give all members the same values, and restart them one at a time.",
       .page = kDisposableHostsPage});
}

void DiagnoseReplacedCopies(const ClusterView& view, Findings* findings) {
  for (const Member& member : view.members) {
    if (!member.state || member.state->replaced_copies.empty()) continue;
    findings->push_back(
        {.severity = Severity::kNotice,
         .code = "replaced-copy",
         .members = {member.id},
         .summary = StrCat("Member ", NameOf(member),
                           " keeps the data that it had before it was replaced, in ",
                           QuotedText(ListText(member.state->replaced_copies)), "."),
         .remedy = "Delete the copy once you no longer need it, because it takes disk space.",
         .page = "docs/disposable-hosts.md#a-replaced-member-returns"});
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
  findings->push_back(
      {.severity = Severity::kNotice,
       .code = "leader-not-preferred",
       .members = preferred,
       .summary =
           StrCat("Member ", NameOf(leader), " leads with priority ", *priority, ", although ",
                  MembersText(view, preferred), preferred.size() == 1 ? " has" : " have",
                  " a higher one.", obstacle.empty() ? "" : " ", obstacle),
       .remedy = "The leadership moves by itself to a preferred member that is healthy and has "
                 "caught up.",
       .page = "docs/leader-priority.md#when-the-leadership-moves"});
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
  DiagnoseReplacementSettings(view, findings);
  DiagnoseReplacedCopies(view, findings);
}

}  // namespace kvorum::health
