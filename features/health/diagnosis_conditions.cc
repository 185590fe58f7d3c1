// The rules about the conditions that members detect by themselves (server/conditions.h).

#include <absl/strings/str_replace.h>

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "base/go/shell_word.h"
#include "base/strings.h"
#include "features/health/diagnosis_rules.h"

namespace kvorum::health {
namespace {

// Peers reconnect to a restarted member within this time.
constexpr int64_t kReconnectMilliseconds = 10'000;

// Returns true if the member is quarantined because it bootstrapped empty.
bool BootstrappedEmpty(const Member& member) {
  return member.state && std::ranges::any_of(member.state->conditions, [](const Condition& c) {
           return c.type == "directory_changed" && c.subject == "quarantine";
         });
}

// Returns true if the digests' verdict needs the votes of members that bootstrapped empty. It would
// blame the member that has the real data.
bool IsVerdictOfEmptyMembers(const ClusterView& view, const Condition& condition) {
  if (condition.type != "state_diverged" || !condition.subject.empty()) return false;
  int margin = 0;
  for (const Member& member : view.members) {
    if (member.is_learner) continue;
    margin +=
        BootstrappedEmpty(member) || std::ranges::contains(condition.members, member.id) ? -1 : 1;
  }
  return margin <= 0 && std::ranges::any_of(view.members, BootstrappedEmpty);
}

Finding ConditionFinding(const ClusterView& view, const Member& reporter,
                         const Condition& condition) {
  const Fault& fault = FaultOfCondition(condition.type);
  Finding finding = NewFinding(fault.code, condition.members, std::string(fault.anonymous));
  if (finding.members.empty() && fault.anonymous.empty()) finding.members = {reporter.id};
  if (!finding.members.empty()) {
    finding.summary = absl::StrReplaceAll(std::string(fault.meaning),
                                          {{"{}", MembersText(view, finding.members)}});
  }
  if (fault.condition.empty()) finding.remedy += " Use the kvorumctl of the members' release.";
  if (condition.type == "peer_url_outdated") {
    // The alert has the same remedy, with the placeholders.
    absl::StrReplaceAll(
        {{"ID", HexId(reporter.id)}, {"URLS", ShellWord(QuotedText(condition.subject))}},
        &finding.remedy);
  }
  if (condition.type == "directory_changed" &&
      std::ranges::any_of(view.members, BootstrappedEmpty)) {
    finding.remedy =
        "Stop all members that run without their volumes, mount these, and start them again. "
        "Replace no member before that. To keep the new cluster instead of the data, remove the "
        "rejecting member with `etcdctl member remove ID`.";
  }
  if (condition.type == "audit_failing") {
    const bool strict = reporter.state->audit_strict;
    if (strict) finding.severity = Severity::kCritical;
    finding.summary +=
        strict ? " Because of --audit-log-strict, the member rejects writes that it cannot record."
               : " Records may be lost.";
  }
  if (const std::string detail = QuotedText(condition.detail); !detail.empty()) {
    StrAppend(&finding.summary, " ", detail, detail.ends_with('.') ? "" : ".");
  }
  return finding;
}

// Returns true if the member's links should work. Other rules report a member that is down or has
// no leader.
bool ShouldBeConnected(const Member& member) {
  if (!member.state || member.state->leader == MemberId()) return false;
  return member.state->uptime_milliseconds.value_or(kReconnectMilliseconds) >=
         kReconnectMilliseconds;
}

void DiagnoseLinks(const ClusterView& view, Findings* findings) {
  std::set<std::pair<MemberId, MemberId>> reported;
  for (const Member& member : view.members) {
    if (!ShouldBeConnected(member)) continue;
    for (const Condition& condition : member.state->conditions) {
      if (condition.type != "peer_unreachable" || condition.members.empty()) continue;
      const auto peer = std::ranges::find(view.members, condition.members.front(), &Member::id);
      if (peer == view.members.end() || !ShouldBeConnected(*peer)) continue;
      if (!reported.emplace(std::minmax(member.id, peer->id)).second) continue;
      findings->push_back(
          NewFinding("link-down", {member.id, peer->id},
                     StrCat("Member ", NameOf(member), " cannot connect to member ", NameOf(*peer),
                            ", although both are running. The cluster may not survive the "
                            "failure of another member.")));
    }
  }
}

}  // namespace

void DiagnoseConditions(const ClusterView& view, Findings* findings) {
  // Several members can report one fault, and one disk can hold several directories.
  std::set<std::tuple<std::string, std::vector<MemberId>, std::string>> reported;
  for (const Member& member : view.members) {
    if (!member.state) continue;
    for (const Condition& condition : member.state->conditions) {
      if (condition.type == "peer_unreachable" || IsRemoteCertificateProblem(condition) ||
          IsVerdictOfEmptyMembers(view, condition)) {
        continue;
      }
      Finding finding = ConditionFinding(view, member, condition);
      const bool is_local = FaultOfCondition(condition.type).anonymous.empty();
      if (reported.emplace(condition.type, finding.members, is_local ? condition.detail : "")
              .second) {
        findings->push_back(std::move(finding));
      }
    }
  }
  DiagnoseLinks(view, findings);
}

}  // namespace kvorum::health
