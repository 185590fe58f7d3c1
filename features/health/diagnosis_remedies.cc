// The rules that keep a remedy from being impossible in the cluster's state, or from contradicting
// the remedy of another finding.

#include <algorithm>
#include <string_view>

#include "base/strings.h"
#include "features/health/diagnosis_rules.h"

namespace kvorum::health {
namespace {

// A finding that must be resolved before any remedy that has one of the `needs`.
struct Obstacle {
  std::string_view code;
  unsigned needs = 0;
  std::string_view action;
};

// The first obstacle that applies is named.
constexpr Obstacle kObstacles[] = {
    {"no-quorum", kNeedsQuorum | kNeedsKeys | kNeedsRestart, "restore the quorum"},
    {"alarm-corrupt", kNeedsKeys, "resolve the CORRUPT alarm"},
    {"directory-lost", kNeedsRestart, "rescue the data of the lost directory"},
    {"disk-failing", kNeedsRestart, "repair the failing disk"},
    {"tls-reload-failing", kNeedsRestart, "repair the TLS file"},
    {"crl-unusable", kNeedsRestart, "repair the CRL"},
    {"replacement-running", kNeedsRestart, "let the replacement end"},
    {"quorum-at-risk", kNeedsRestart, "bring the other voters back"},
};

void AddObstacle(const Findings& all, unsigned needs, Finding* finding) {
  for (const Obstacle& obstacle : kObstacles) {
    const unsigned unmet = obstacle.needs & needs;
    if (unmet == 0 || !HasFinding(all, obstacle.code)) continue;
    finding->remedy = unmet == kNeedsRestart
                          ? StrCat(finding->remedy, " Before you restart a working member, ",
                                   obstacle.action, ".")
                          : StrCat("First ", obstacle.action, ". ", finding->remedy);
    return;
  }
}

// Completes a Fault::replace_if. A replacement discards the member's data, and needs a quorum.
const char* WayToReplace(const ClusterView& view, const Findings& all, const Finding& finding) {
  const bool has_other_voter = std::ranges::any_of(view.members, [&](const Member& member) {
    return !member.is_learner && finding.members != std::vector{member.id};
  });
  if (!has_other_voter && view.list_error.empty()) {
    return "keep the member's files and restore a snapshot or backup, because the only voter "
           "cannot be replaced.";
  }
  if (!HasFinding(all, "no-quorum")) return "replace the member.";
  return "keep the member's files. It can be replaced only once the other voters have a quorum; "
         "if they cannot regain one, see docs/quorum-loss.md.";
}

// Explains the errors of etcdctl's commands that contact every member.
void AddMemberErrors(const ClusterView& view, Finding* finding) {
  if (finding->remedy.find(" --cluster`") == std::string::npos) return;
  const auto is_out_of_reach = [](const Member& member) {
    return (!member.state && RoleOf(member) != Role::kUnstarted) || member.is_relayed;
  };
  if (std::ranges::any_of(view.members, is_out_of_reach)) {
    finding->remedy +=
        " With --cluster, etcdctl fails for each member that it cannot reach, but "
        "continues with the others.";
  }
  if (std::ranges::none_of(view.members, &Member::is_learner)) return;
  if (finding->remedy.find("`etcdctl endpoint hashkv") != std::string::npos) {
    finding->remedy += " Ignore the error of a learner, which reports no hash.";
  }
  // Learners that run etcd or an earlier release reject the RPC, and no learner accepts a login.
  if (finding->remedy.find("`etcdctl defrag") != std::string::npos) {
    finding->remedy +=
        " If the defragmentation fails on a learner, restart that learner with "
        "--bootstrap-defrag-threshold-megabytes=1 before you continue.";
  }
}

// Returns true if a fault of this member alone would keep it from working as a voter.
bool HasOwnCriticalFinding(const Findings& all, const std::vector<MemberId>& member) {
  return std::ranges::any_of(all, [&member](const Finding& finding) {
    return finding.severity == Severity::kCritical && finding.members == member;
  });
}

}  // namespace

void ReconcileRemedies(const ClusterView& view, Findings* findings) {
  for (Finding& finding : *findings) {
    const Fault& fault = FaultWithCode(finding.code);
    // A rule that has written its own remedy has also decided about the replacement.
    if (!fault.replace_if.empty() && finding.remedy == fault.remedy) {
      StrAppend(&finding.remedy, " ", fault.replace_if, ", ",
                WayToReplace(view, *findings, finding));
    }
    if (finding.code == "learner" && HasOwnCriticalFinding(*findings, finding.members)) {
      finding.remedy = "Do not promote it before its critical findings are resolved.";
    }
    AddMemberErrors(view, &finding);
    AddObstacle(*findings, fault.needs, &finding);
  }
}

}  // namespace kvorum::health
