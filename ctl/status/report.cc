#include "ctl/status/report.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>

#include <cmath>
#include <optional>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/go/human_bytes.h"
#include "base/strings.h"
#include "cli/printable.h"
#include "cli/table.h"
#include "ctl/status/time_text.h"

namespace kvorum::ctl {
namespace {

using Json = nlohmann::ordered_json;

constexpr char kUnknownCell[] = "-";

const char* RoleName(Role role) {
  switch (role) {
    case Role::kLeader:
      return "leader";
    case Role::kFollower:
      return "follower";
    case Role::kLearner:
      return "learner";
    case Role::kLeaderless:
      return "leaderless";
    case Role::kUnreachable:
      return "unreachable";
    case Role::kUnstarted:
      return "unstarted";
  }
  return "";
}

const char* SeverityName(Severity severity) {
  if (severity == Severity::kNotice) return "notice";
  return severity == Severity::kWarning ? "warning" : "critical";
}

std::vector<std::string> AlarmsOf(const Member& member, const ClusterView& view) {
  std::vector<std::string> types;
  for (const Alarm& alarm : view.alarms) {
    if (alarm.member == member.id) types.push_back(alarm.type);
  }
  return types;
}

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
  return *expiry <= now ? "expired" : TimeLeftText(*expiry - now);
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
  for (std::string& cell : row) cell = cli::Printable(cell);
  return row;
}

// Returns a paragraph about the backup, or nothing if there is none.
std::string BackupParagraph(const ClusterView& view) {
  const Member* const reporter = BackupReporterOf(view);
  if (reporter == nullptr) return "";
  const BackupState& backup = *reporter->state->backup;
  std::string line = StrCat("Backup: ", AgeText(backup.age_milliseconds), " behind");
  if (backup.revision == Revision(0)) {
    line = "Backup: nothing is known to be restorable";
  } else if (!backup.timeline.empty()) {
    StrAppend(&line, ", at revision ", backup.revision.value(), " of timeline ", backup.timeline);
  }
  StrAppend(&line,
            backup.uploading && backup.revision != Revision(0) ? ", uploaded by "
                                                               : ", as last checked by ",
            NameOf(*reporter));
  return cli::Printable(line) + ".\n\n";
}

template <typename T>
Json OrNull(const std::optional<T>& value) {
  return value ? Json(*value) : Json();
}

Json CertificateJson(const Certificate& certificate) {
  return {{"flag", certificate.flag},
          {"subject", certificate.subject},
          {"isCA", certificate.is_ca},
          {"notBefore", UtcTimeText(certificate.not_before)},
          {"notAfter", UtcTimeText(certificate.not_after)}};
}

Json BackupJson(const BackupState& backup) {
  return {{"uploading", backup.uploading},
          {"timeline", backup.timeline.empty() ? Json() : Json(backup.timeline)},
          {"revision", backup.revision.value()},
          {"ageSeconds", static_cast<double>(backup.age_milliseconds) / 1000},
          {"error", backup.error.empty() ? Json() : Json(backup.error)}};
}

Json ClusterBackupJson(const ClusterView& view) {
  const Member* const reporter = BackupReporterOf(view);
  if (reporter == nullptr) return nullptr;
  Json json = BackupJson(*reporter->state->backup);
  json["member"] = HexId(reporter->id);
  return json;
}

Json StateJson(const Member& member, const MemberState& state, const ClusterView& view) {
  Json certificates = Json::array();
  for (const Certificate& certificate : state.certificates) {
    certificates.push_back(CertificateJson(certificate));
  }
  Json program;
  if (state.program != Program::kUnknown) {
    program = state.program == Program::kEtcd ? "etcd" : "kvorum";
  }
  return {{"endpoint", member.endpoint},
          {"program", program},
          {"etcdVersion", state.etcd_version},
          {"kvorumVersion", state.kvorum_version.empty() ? Json() : Json(state.kvorum_version)},
          {"leader", state.leader == MemberId() ? Json() : Json(HexId(state.leader))},
          {"raftTerm", state.term.value()},
          {"raftIndex", state.committed.value()},
          {"raftAppliedIndex", state.applied.value()},
          {"lag", LagOf(state, view)},
          {"dbSize", state.db_size_bytes},
          {"dbSizeInUse", state.db_in_use_bytes},
          {"dbSizeQuota", state.quota_bytes == 0 ? Json() : Json(state.quota_bytes)},
          {"diskFree", OrNull(FreeDiskOf(state))},
          {"certificates", certificates},
          {"backup", state.backup ? BackupJson(*state.backup) : Json()}};
}

Json MemberJson(const Member& member, const ClusterView& view) {
  return {{"id", HexId(member.id)},
          {"name", member.name},
          {"role", RoleName(RoleOf(member))},
          {"isLearner", member.is_learner},
          {"peerURLs", member.peer_urls},
          {"clientURLs", member.client_urls},
          {"alarms", AlarmsOf(member, view)},
          {"status", member.state ? StateJson(member, *member.state, view) : Json()}};
}

Json FindingJson(const Finding& finding) {
  Json members = Json::array();
  for (const MemberId id : finding.members) members.push_back(HexId(id));
  return {{"severity", SeverityName(finding.severity)},
          {"code", finding.code},
          {"members", members},
          {"summary", finding.summary},
          {"remedy", finding.remedy},
          {"docs", finding.page}};
}

}  // namespace

std::string StatusText(const ClusterView& view, const Findings& findings) {
  std::string text;
  if (!view.members.empty()) {
    std::vector<cli::TableRow> rows;
    rows.reserve(view.members.size());
    for (const Member& member : view.members) rows.push_back(RowOf(member, view));
    text = cli::TableText({"name", "ID", "program", "role", "lag", "DB size / quota", "free disk",
                           "alarms", "cert expiry"},
                          rows);
    StrAppend(&text, "\n", BackupParagraph(view));
  }
  for (const Finding& finding : findings) {
    StrAppend(&text, absl::AsciiStrToUpper(SeverityName(finding.severity)), ": ",
              cli::Printable(finding.summary), "\n  Remedy: ", cli::Printable(finding.remedy),
              "\n  See ", finding.page, "\n\n");
  }
  return StrCat(text, view.id == ClusterId() ? "The cluster" : "Cluster " + HexId(view.id),
                WorstOf(findings) == Severity::kNotice ? " is healthy.\n" : " needs attention.\n");
}

std::string StatusJson(const ClusterView& view, const Findings& findings) {
  const Severity worst = WorstOf(findings);
  Json json = {{"clusterID", view.id == ClusterId() ? Json() : Json(HexId(view.id))},
               {"health", worst == Severity::kNotice ? "healthy" : SeverityName(worst)},
               {"backup", ClusterBackupJson(view)},
               {"members", Json::array()},
               {"findings", Json::array()}};
  for (const Member& member : view.members) json["members"].push_back(MemberJson(member, view));
  for (const Finding& finding : findings) json["findings"].push_back(FindingJson(finding));
  return json.dump(-1, ' ', /*ensure_ascii=*/true, Json::error_handler_t::replace) + "\n";
}

}  // namespace kvorum::ctl
