#include "features/health/diagnosis.h"

#include <absl/strings/str_replace.h>

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

#include "base/strings.h"
#include "base/url_credentials.h"
#include "features/health/diagnosis_rules.h"

namespace kvorum::health {
namespace {

void DiagnoseVersions(const ClusterView& view, Findings* findings) {
  std::map<std::string, std::vector<MemberId>> programs;
  std::string downgrade_target;
  for (const Member& member : view.members) {
    if (!member.state) continue;
    const MemberState& state = *member.state;
    if (!state.downgrade_target.empty()) downgrade_target = state.downgrade_target;
    if (state.program != Program::kUnknown) {
      programs[ProgramOf(state)].push_back(member.id);
      continue;
    }
    findings->push_back(NewFinding(
        "member-incomplete", {member.id},
        StrCat("Member ", NameOf(member),
               " did not report its disks and certificates: ", state.describe_error, ".")));
  }
  if (programs.size() > 1) {
    std::vector<std::string> groups;
    groups.reserve(programs.size());
    for (const auto& [program, ids] : programs) {
      groups.push_back(StrCat(program, " (", MembersText(view, ids), ")"));
    }
    findings->push_back(
        NewFinding("mixed-versions", {}, StrCat("The cluster runs ", ListText(groups), ".")));
  }
  if (!downgrade_target.empty()) {
    findings->push_back(NewFinding(
        "downgrade", {}, StrCat("A downgrade to ", downgrade_target, " is in progress.")));
  }
}

}  // namespace

Findings Diagnose(const ClusterView& view) {
  Findings findings;
  DiagnoseConditions(view, &findings);
  DiagnoseAvailability(view, &findings);
  DiagnoseSpace(view, &findings);
  DiagnoseBackup(view, &findings);
  DiagnoseDrills(view, &findings);
  DiagnoseCertificates(view, &findings);
  DiagnoseClusterSize(view, &findings);
  DiagnosePlacement(view, &findings);
  DiagnoseSettings(view, &findings);
  DiagnoseVersions(view, &findings);
  ReconcileRemedies(view, &findings);
  std::ranges::stable_sort(findings, std::greater(), &Finding::severity);
  return findings;
}

Severity WorstOf(const Findings& findings) {
  Severity worst = Severity::kNotice;
  for (const Finding& finding : findings) worst = std::max(worst, finding.severity);
  return worst;
}

bool HasFinding(const Findings& findings, std::string_view code) {
  return std::ranges::find(findings, code, &Finding::code) != findings.end();
}

Finding NewFinding(std::string_view code, const std::vector<MemberId>& members,
                   std::string summary) {
  const Fault& fault = FaultWithCode(code);
  const std::string id = members.empty() ? "ID" : HexId(members.front());
  return {.severity = fault.severity,
          .code = std::string(code),
          .members = members,
          .summary = std::move(summary),
          .remedy = absl::StrReplaceAll(std::string(fault.remedy), {{"{id}", id}}),
          .page = std::string(fault.page)};
}

std::string MembersText(const ClusterView& view, const std::vector<MemberId>& ids) {
  std::vector<std::string> names;
  for (const MemberId id : ids) {
    const auto member = std::ranges::find(view.members, id, &Member::id);
    names.push_back(member == view.members.end() ? HexId(id) : NameOf(*member));
  }
  return StrCat(ids.size() == 1 ? "member " : "members ", ListText(names));
}

std::string ListText(const std::vector<std::string>& items) {
  std::string text;
  for (size_t i = 0; i < items.size(); ++i) {
    if (i > 0) text += i + 1 == items.size() ? " and " : ", ";
    text += items[i];
  }
  return text;
}

std::string QuotedText(const std::string& text) {
  constexpr size_t kMaxBytes = 500;
  std::string quoted = MaskUrlCredentials(text);  // A truncated URL cannot be masked.
  std::ranges::replace(quoted, '`', '\'');
  return quoted.size() > kMaxBytes ? quoted.substr(0, kMaxBytes) + "..." : quoted;
}

std::string CountText(uint64_t count, std::string_view noun) {
  return StrCat(count, " ", noun, count == 1 ? "" : "s");
}

}  // namespace kvorum::health
