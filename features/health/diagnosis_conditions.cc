// The rules about the conditions that members detect by themselves (server/conditions.h).

#include <algorithm>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

#include "base/strings.h"
#include "features/health/diagnosis_rules.h"

namespace kvorum::health {
namespace {

// Peers reconnect to a restarted member within this time.
constexpr int64_t kReconnectMilliseconds = 10'000;

struct ConditionRule {
  std::string_view type;
  const char* code;
  Severity severity;
  // The summary begins with `before`, the members at fault and `after`. If they are unknown, it
  // begins with `anonymous`, or names the reporter if that is null.
  const char* before;
  const char* after;
  const char* anonymous;
  const char* remedy;
  const char* page;
};

constexpr ConditionRule kConditionRules[] = {
    {.type = "directory_lost",
     .code = "directory-lost",
     .severity = Severity::kCritical,
     .before = "A directory of ",
     .after = " was deleted or replaced, so it no longer votes or accepts writes.",
     .anonymous = nullptr,
     .remedy = "Do not restart it yet, because its open files may be the only copy. Save them with "
               "`etcdctl snapshot save FILE` at its endpoint, and then restore the mount or "
               "replace the member.",
     .page = "docs/lost-directory.md#rescue-the-data"},
    {.type = "directory_changed",
     .code = "directory-changed",
     .severity = Severity::kCritical,
     .before = "The data directory of ",
     .after = " has changed, so the member has bootstrapped twice.",
     .anonymous = nullptr,
     .remedy = "Check the mounts of all members, because either side may be the empty one. Stop "
               "the members that run without their volumes, mount these, and start them again. "
               "Replace no member before that.",
     .page = "docs/lost-directory.md#a-volume-was-mounted-too-late"},
    {.type = "disk_stalled",
     .code = "disk-stalled",
     .severity = Severity::kCritical,
     .before = "A disk of ",
     .after = " has stalled.",
     .anonymous = nullptr,
     .remedy = "Thaw the file system if it is frozen, or repair the volume. The member recovers "
               "by itself, and a restart does not help.",
     .page = "docs/health.md#stalled-disks"},
    {.type = "disk_failing",
     .code = "disk-failing",
     .severity = Severity::kCritical,
     .before = "A disk of ",
     .after = " rejects writes.",
     .anonymous = nullptr,
     .remedy = "Check the kernel log, and whether the file system has become read-only. Repair "
               "the volume or replace the member.",
     .page = "docs/health.md#stalled-disks"},
    {.type = "state_diverged",
     .code = "state-diverged",
     .severity = Severity::kCritical,
     .before = "The data of ",
     .after = " differs from that of the other members.",
     .anonymous = "The members' data differs, and no majority agrees.",
     .remedy = "Save a snapshot of every member, because each may hold writes that the others "
               "lack. Then decide whose data to keep; the majority can be wrong.",
     .page = "docs/divergence.md#recover"},
    {.type = "duplicate_member",
     .code = "duplicate-member",
     .severity = Severity::kCritical,
     .before = "Two processes use the ID of ",
     .after = ".",
     .anonymous = "Two processes use one member ID.",
     .remedy = "Stop the clone, and never start a copy of a member's data directory while it can "
               "reach the cluster.",
     .page = "docs/move-member.md#two-processes-with-one-id"},
    {.type = "snapshot_failing",
     .code = "snapshot-failing",
     .severity = Severity::kWarning,
     .before = "The leader cannot send a snapshot to ",
     .after = ", which therefore cannot catch up and provides no redundancy.",
     .anonymous = nullptr,
     .remedy = "Check that member's free disk space and its link to the leader. The server logs of "
               "both give the error. The leader retries by itself.",
     .page = "docs/catch-up.md#failures"},
    {.type = "peer_requests_failing",
     .code = "peer-requests-failing",
     .severity = Severity::kWarning,
     .before = "Raft messages reach ",
     .after = ", but requests for /kvorum/* do not. Leader priorities and --auto-join need them.",
     .anonymous = nullptr,
     .remedy = "If a proxy is in front of that member's peer port, let it forward every path. "
               "Otherwise, check that the port accepts new connections.",
     .page = "docs/cluster.md#peers-behind-a-proxy"},
    {.type = "audit_failing",
     .code = "audit-failing",
     .severity = Severity::kWarning,
     .before = "The audit log of ",
     .after = " cannot be written.",
     .anonymous = nullptr,
     .remedy = "Free space on the audit log's disk, or thaw or repair it. If the log goes to "
               "standard output, check its reader. The member recovers by itself.",
     .page = "docs/health.md#the-audit-log"},
    {.type = "setting_ineffective",
     .code = "setting-ineffective",
     .severity = Severity::kWarning,
     .before = "A setting of ",
     .after = " does not do its job.",
     .anonymous = nullptr,
     .remedy = "Correct the setting, test it with `kvorum --check-config`, and restart the member.",
     .page = "docs/configuration.md#doubtful-settings"},
    {.type = "upgrade_unguarded",
     .code = "upgrade-unguarded",
     .severity = Severity::kWarning,
     .before = "The marker files of ",
     .after = " cannot be written, so a rollback to an older copy of its data would go unnoticed.",
     .anonymous = nullptr,
     .remedy = "Free space in its data directory, or repair the volume. The member retries by "
               "itself.",
     .page = "docs/kubeadm-rollback.md#marker-files"},
    {.type = "tls_reload_failing",
     .code = "tls-reload-failing",
     .severity = Severity::kWarning,
     .before = "A TLS file of ",
     .after = " cannot be loaded.",
     .anonymous = nullptr,
     .remedy = "Repair the file, which the member then loads by itself. Do not restart the member "
               "before that, because it needs the file to start.",
     .page = "docs/tls.md#unusable-files"},
    {.type = "crl_unusable",
     .code = "crl-unusable",
     .severity = Severity::kCritical,
     .before = "A CRL of ",
     .after = " cannot be loaded.",
     .anonymous = nullptr,
     .remedy = "Repair the file, which the member then loads by itself.",
     .page = "docs/tls.md#unusable-files"},
};

// The rule for a type that a later release has added.
constexpr ConditionRule kUnknownConditionRule = {
    .type = "",
    .code = "member-error",
    .severity = Severity::kWarning,
    .before = "A fault affects ",
    .after = ".",
    .anonymous = nullptr,
    .remedy = "Check the server log, and use the kvorumctl of the members' release.",
    .page = "docs/kvorumctl.md#findings"};

const ConditionRule& RuleOf(const Condition& condition) {
  const auto* const rule =
      std::ranges::find(kConditionRules, std::string_view(condition.type), &ConditionRule::type);
  return rule == std::end(kConditionRules) ? kUnknownConditionRule : *rule;
}

Finding ConditionFinding(const ClusterView& view, const Member& reporter,
                         const Condition& condition) {
  const ConditionRule& rule = RuleOf(condition);
  Finding finding = {.severity = rule.severity,
                     .code = rule.code,
                     .members = condition.members,
                     .remedy = rule.remedy,
                     .page = rule.page};
  if (finding.members.empty() && rule.anonymous == nullptr) finding.members = {reporter.id};
  finding.summary = finding.members.empty()
                        ? std::string(rule.anonymous)
                        : StrCat(rule.before, MembersText(view, finding.members), rule.after);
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
          {.code = "link-down",
           .members = {member.id, peer->id},
           .summary = StrCat("Member ", NameOf(member), " cannot connect to member ", NameOf(*peer),
                             ", although both are running. The cluster may not survive the "
                             "failure of another member."),
           .remedy = "Check the network, DNS and TLS between their peer URLs, in both directions. "
                     "Their server logs give the error.",
           .page = "docs/health.md#network-links"});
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
      if (condition.type == "peer_unreachable") continue;
      Finding finding = ConditionFinding(view, member, condition);
      const bool is_local = RuleOf(condition).anonymous == nullptr;
      if (reported.emplace(condition.type, finding.members, is_local ? condition.detail : "")
              .second) {
        findings->push_back(std::move(finding));
      }
    }
  }
  DiagnoseLinks(view, findings);
}

}  // namespace kvorum::health
