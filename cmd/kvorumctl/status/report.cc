#include "cmd/kvorumctl/status/report.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>

#include <algorithm>
#include <cmath>
#include <optional>
#include <vector>

#include "base/go/human_bytes.h"
#include "base/strings.h"
#include "base/url_credentials.h"
#include "cmd/cli/printable.h"
#include "cmd/cli/table.h"
#include "features/health/time_text.h"

namespace kvorum::ctl {
namespace {

using health::BackupState;
using health::ClusterView;
using health::Member;
using health::MemberState;

constexpr char kUnknownCell[] = "-";

std::string SizeCell(const MemberState& state) {
  std::string size = HumanBytes(static_cast<uint64_t>(state.db_size_bytes));
  if (state.quota_bytes == 0) return size;
  if (state.quota_bytes < 0) return StrCat(size, " / unlimited");
  const double percent =
      100 * static_cast<double>(state.db_size_bytes) / static_cast<double>(state.quota_bytes);
  return StrCat(size, " / ", HumanBytes(static_cast<uint64_t>(state.quota_bytes)), " (",
                std::floor(percent), "%)");
}

std::string FreeDiskCell(const MemberState& state) {
  const std::optional<uint64_t> free = FreeDiskOf(state);
  return free ? HumanBytes(*free) : kUnknownCell;
}

std::string ExpiryCell(const MemberState& state, int64_t now) {
  const std::optional<int64_t> expiry = FirstExpiryOf(state, now);
  if (!expiry) return kUnknownCell;
  return *expiry <= now ? "expired" : health::TimeLeftText(*expiry - now);
}

cli::TableRow RowOf(const Member& member, const ClusterView& view) {
  const std::optional<MemberState>& state = member.state;
  const std::vector<std::string> alarms = AlarmsOf(member, view);
  cli::TableRow row = {member.name.empty() ? kUnknownCell : NameOf(member),
                       HexId(member.id),
                       state ? ProgramOf(*state) : kUnknownCell,
                       RoleName(RoleOf(member)),
                       state ? StrCat(LagOf(*state, view)) : kUnknownCell,
                       state ? SizeCell(*state) : kUnknownCell,
                       state ? FreeDiskCell(*state) : kUnknownCell,
                       alarms.empty() ? "none" : absl::StrJoin(alarms, ", "),
                       state ? ExpiryCell(*state, view.now) : kUnknownCell};
  for (std::string& cell : row) cell = cli::Printable(MaskUrlCredentials(cell));
  return row;
}

std::string VerifiedRestoreLine(const BackupState& backup) {
  const std::optional<health::DrillState>& drill = backup.last_verified_drill;
  if (!drill) return "Last verified restore: none is known; see docs/backup.md#restore-drill.\n";
  return StrCat("Last verified restore: ", health::AgeText(drill->age_milliseconds),
                " ago, to revision ", drill->revision.value(), ".\n");
}

// Returns a paragraph about the backup, or nothing if there is none.
std::string BackupParagraph(const ClusterView& view) {
  const Member* const reporter = BackupReporterOf(view);
  if (reporter == nullptr) return "";
  const BackupState& backup = *reporter->state->backup;
  std::string line = StrCat("Backup: ", health::AgeText(backup.age_milliseconds), " behind");
  if (backup.revision == Revision(0)) {
    line = "Backup: nothing is known to be restorable";
  } else if (!backup.timeline.empty()) {
    StrAppend(&line, ", at revision ", backup.revision.value(), " of timeline ", backup.timeline);
  }
  StrAppend(&line,
            backup.uploading && backup.revision != Revision(0) ? ", uploaded by "
                                                               : ", as last checked by ",
            NameOf(*reporter));
  return StrCat(cli::Printable(line), ".\n", VerifiedRestoreLine(ClusterBackupOf(view, *reporter)),
                "\n");
}

// Returns a paragraph about --leader-priority, or nothing if all members have the default.
std::string PriorityParagraph(const ClusterView& view) {
  std::vector<std::string> priorities;
  bool is_set = false;
  for (const Member& member : view.members) {
    const std::optional<uint32_t> priority = PriorityOf(member);
    is_set = is_set || (priority && *priority != health::kDefaultLeaderPriority);
    priorities.push_back(StrCat(NameOf(member), " ", priority ? StrCat(*priority) : "unknown"));
  }
  if (!is_set) return "";
  return StrCat("Leader priorities: ", cli::Printable(absl::StrJoin(priorities, ", ")), ".\n\n");
}

// Returns a paragraph about the members that were reached through the relay, or nothing.
std::string RelayParagraph(const ClusterView& view) {
  std::vector<std::string> names;
  for (const Member& member : view.members) {
    if (member.is_relayed && member.failures.empty()) names.push_back(NameOf(member));
  }
  if (names.empty()) return "";
  return StrCat("Relayed: the client URLs of ", cli::Printable(absl::StrJoin(names, ", ")),
                " were not verified from this host.\n\n");
}

// Returns the rest of the sentence that begins with the cluster's name.
std::string VerdictOf(const ClusterView& view, const health::Findings& findings) {
  if (HasFinding(findings, "no-quorum")) return " has no quorum and cannot accept writes.\n";
  if (WorstOf(findings) != health::Severity::kNotice) return " needs attention.\n";
  const auto unexamined = std::ranges::count_if(
      view.members, [](const Member& member) { return RoleOf(member) == health::Role::kRunning; });
  if (unexamined > 0) {
    return StrCat(" has no known problem, but ", unexamined, " of its ", view.members.size(),
                  " members ", unexamined == 1 ? "was" : "were", " not examined.\n");
  }
  std::vector<std::string> unconfirmed;
  for (const Member& member : view.members) {
    if (member.state && member.state->backup && member.state->backup->revision == Revision(0)) {
      unconfirmed.push_back(NameOf(member));
    }
  }
  if (unconfirmed.empty()) return " is healthy.\n";
  return StrCat(" has no known problem, but the backup has not yet been confirmed by ",
                unconfirmed.size() == 1 ? "member " : "members ",
                cli::Printable(absl::StrJoin(unconfirmed, ", ")), ".\n");
}

}  // namespace

std::string StatusText(const ClusterView& view, const health::Findings& findings) {
  std::string text;
  if (!view.members.empty()) {
    std::vector<cli::TableRow> rows;
    rows.reserve(view.members.size());
    for (const Member& member : view.members) rows.push_back(RowOf(member, view));
    text = cli::TableText({"name", "ID", "program", "role", "lag", "DB size / quota", "free disk",
                           "alarms", "cert expiry"},
                          rows);
    StrAppend(&text, "\n", RelayParagraph(view), PriorityParagraph(view), BackupParagraph(view));
  }
  for (const health::Finding& finding : findings) {
    StrAppend(&text, absl::AsciiStrToUpper(SeverityName(finding.severity)), ": ",
              cli::Printable(finding.summary), "\n  Remedy: ", cli::Printable(finding.remedy),
              "\n  See ", finding.page, "\n\n");
  }
  return StrCat(MaskUrlCredentials(text),
                view.id == ClusterId() ? "The cluster" : "Cluster " + HexId(view.id),
                VerdictOf(view, findings));
}

}  // namespace kvorum::ctl
