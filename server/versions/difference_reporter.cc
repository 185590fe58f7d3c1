#include "server/versions/difference_reporter.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/log/log.h"
#include "base/strings.h"
#include "server/apply/etcd_differences.h"

namespace kvorum::server {
namespace {

constexpr char kV2DataSubject[] = "v2-data";
constexpr char kOlderAuthSubject[] = "older-etcd-auth";

// Returns a name for the release of a member that may have the difference, such as "etcd 3.6.8".
// An unreachable member counts only if the cluster version indicates an older release.
std::optional<std::string> AffectedRelease(ReleaseDifference difference,
                                           const MemberVersions& versions,
                                           const Membership& membership) {
  std::optional<std::string> affected;
  for (const auto& [id, version] : versions) {
    const std::optional<Release> release = ParseServerVersion(version.value_or(""));
    if (!release) {
      if (!membership.allows_older_etcd()) continue;
      affected = StrCat("member ", HexId(id), " is unreachable, and older etcd");
    } else if (HasDifference(*release, difference)) {
      return StrCat("etcd ", release->text());
    }
  }
  return affected;
}

}  // namespace

TimePoint DifferenceReporter::Step(TimePoint now) {
  if (findings_.empty()) findings_ = deps_.entries->TakeFindings();
  const bool has_findings = !findings_.empty();
  if (has_findings) {
    if (const std::optional<MemberVersions> versions = versions_.Poll(deps_.members)) {
      for (const auto& finding : std::exchange(findings_, {})) Report(finding, *versions);
    }
  }
  const bool has_v2_data = UpdateV2Condition();
  const bool has_learners = UpdateLearnerConditions();
  return has_findings || has_v2_data || has_learners ? now + kInterval : TimePoint::max();
}

void DifferenceReporter::Report(const OlderEntries::Finding& finding,
                                const MemberVersions& versions) {
  const std::optional<std::string> release =
      AffectedRelease(finding.difference, versions, *deps_.members.membership);
  if (!release) return;
  const std::string reason = StrCat(*release, " ", Explain(finding.difference));
  ReportDivergentEntries({.index = finding.index,
                          .request = finding.request,
                          .subject = finding.subject,
                          .reason = reason,
                          .entries = finding.entries});
  deps_.corruption->OnDivergentEntry();
  if (finding.changes_keys) return;
  const bool of_learner = finding.difference == ReleaseDifference::kLearnerUpdate;
  if (of_learner) learners_.push_back(finding.subject);
  // A replaced member may receive either state, so no event proves that users are equal again.
  const char* const end = of_learner ? "" : " After the repair, restart this member to clear this.";
  Raise(of_learner ? finding.subject : kOlderAuthSubject,
        StrCat("Raft entry ", finding.index.value(), " (", finding.request,
               ") had different results: ", reason,
               ". See docs/migrate.md#requests-with-different-results.", end));
}

void DifferenceReporter::Raise(const std::string& subject, std::string detail) const {
  deps_.conditions->Raise({.type = ConditionType::kStateDiverged,
                           .subject = subject,
                           .members = {deps_.members.membership->self()},
                           .detail = std::move(detail)});
}

bool DifferenceReporter::UpdateV2Condition() const {
  const std::optional<std::string> v2_data = deps_.entries->DescribeV2Data();
  if (!v2_data) {
    deps_.conditions->Clear(ConditionType::kStateDiverged, kV2DataSubject);
    return false;
  }
  if (!deps_.conditions->Has(ConditionType::kStateDiverged, kV2DataSubject)) {
    LOG_ERROR("the etcd members store v2 data, which this member drops", {"v2-data", *v2_data},
              {"advice", kV2DataRemedy});
  }
  Raise(kV2DataSubject, StrCat("The etcd members store ", *v2_data, ". ", kV2DataRemedy, "."));
  return true;
}

// Removing the member ends the difference.
bool DifferenceReporter::UpdateLearnerConditions() {
  if (learners_.empty()) return false;
  const std::vector<MemberInfo> members = deps_.members.membership->Members();
  std::erase_if(learners_, [&](const std::string& id) {
    const auto has_id = [&id](const MemberInfo& member) { return HexId(member.id) == id; };
    if (std::ranges::any_of(members, has_id)) return false;
    deps_.conditions->Clear(ConditionType::kStateDiverged, id);
    return true;
  });
  return !learners_.empty();
}

}  // namespace kvorum::server
