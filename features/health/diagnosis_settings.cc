// The rule about settings that must be equal on all members. The members choose those settings
// (cmd/kvorum/flags/report_settings.cc), and a member that does not report one is not compared.

#include <absl/strings/str_join.h>

#include <algorithm>
#include <cstdlib>
#include <limits>

#include "base/strings.h"
#include "features/health/diagnosis_rules.h"

namespace kvorum::health {
namespace {

using MembersByValue = std::map<std::string, std::vector<MemberId>>;

// Hosts of one size differ slightly in their memory, from which limits are often computed. A host
// without a limit may be as small as another's cgroup, so that difference is only a notice.
std::optional<Severity> CompareMemoryLimits(const MembersByValue& values) {
  constexpr uint64_t kUnlimited = std::numeric_limits<uint64_t>::max();
  uint64_t lowest = kUnlimited;
  uint64_t highest = 0;
  bool has_unlimited = false;
  bool has_explicit = false;
  for (const auto& [text, ids] : values) {
    const uint64_t bytes = std::strtoull(text.c_str(), nullptr, 10);
    has_unlimited = has_unlimited || bytes == 0;
    if (bytes == 0) continue;
    has_explicit = has_explicit || !text.ends_with("cgroup");
    lowest = std::min(lowest, bytes);
    highest = std::max(highest, bytes);
  }
  if (lowest < highest - highest / 10 || (has_unlimited && has_explicit)) return Severity::kWarning;
  return has_unlimited ? std::optional(Severity::kNotice) : std::nullopt;
}

// A list of allowed names may omit the member's own, and a member may wait longer before it
// campaigns. Both work, but a member without a list admits those whom the others reject.
std::optional<Severity> SeverityOfDifference(const std::string& name,
                                             const MembersByValue& values) {
  if (name == "memory-limit-bytes") return CompareMemoryLimits(values);
  const bool may_differ = name == "election-timeout" || name == "heartbeat-interval" ||
                          (name.contains("-allowed-") && !values.contains("none"));
  return may_differ ? Severity::kNotice : Severity::kWarning;
}

}  // namespace

void DiagnoseSettings(const ClusterView& view, Findings* findings) {
  std::map<std::string, MembersByValue> settings;
  for (const Member& member : view.members) {
    if (!member.state) continue;
    for (const auto& [name, value] : member.state->shared_settings) {
      settings[name][value].push_back(member.id);
    }
  }
  for (const auto& [name, values] : settings) {
    if (values.size() < 2) continue;
    const std::optional<Severity> severity = SeverityOfDifference(name, values);
    if (!severity) continue;
    std::vector<std::string> groups;
    for (const auto& [value, ids] : values) {
      groups.push_back(StrCat(QuotedText(value), " on ", MembersText(view, ids)));
    }
    const std::string difference =
        StrCat("--", QuotedText(name), ": ", absl::StrJoin(groups, "; "), ".");
    findings->push_back(
        name.ends_with("-ca-file") || name.ends_with("-crl-file")
            ? NewFinding("trust-differs", {}, "The members have loaded different " + difference)
            : NewFinding("settings-differ", {}, "The members differ in " + difference));
    findings->back().severity = *severity;
  }
}

}  // namespace kvorum::health
