#include "ctl/history/report.h"

#include <absl/strings/escaping.h>
#include <absl/strings/str_join.h>
#include <absl/time/time.h>

#include <algorithm>

#include <nlohmann/json.hpp>

#include "base/go/human_bytes.h"
#include "base/strings.h"
#include "cli/printable.h"
#include "cli/table.h"

namespace kvorum::ctl::history {
namespace {

using Json = nlohmann::ordered_json;
using kvorumpb::AuditChange;

constexpr size_t kListedGapsMax = 3;  // For each member.

std::string TimeText(int64_t unix_micros) {
  return absl::FormatTime("%E4Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMicros(unix_micros),
                          absl::UTCTimeZone());
}

// Returns the lease of a put, or the lease that ended, as etcdctl prints it, or else "".
std::string LeaseText(const Change& change) {
  int64_t lease = change.stored ? change.stored->lease : 0;
  if (lease == 0 && change.audit) lease = change.audit->lease();
  return lease == 0 ? "" : StrCat(absl::Hex(lease, absl::kZeroPad16));
}

std::string KindName(const Change& change) {
  if (!change.deleted) return "put";
  switch (change.audit ? change.audit->kind() : AuditChange::DELETE) {
    case AuditChange::DELETE_RANGE:
      return "delete-range";
    case AuditChange::LEASE_REVOKE:
      return "lease-revoke";
    case AuditChange::LEASE_EXPIRE:
      return "lease-expire";
    default:
      return "delete";
  }
}

bool IsRangeDelete(const Change& change) {
  return change.audit && change.audit->kind() == AuditChange::DELETE_RANGE;
}

std::string DetailsText(const Change& change) {
  std::vector<std::string> parts;
  if (change.stored && !change.deleted) {
    parts.push_back(StrCat("version ", change.stored->version));
    parts.push_back(HumanBytes(static_cast<uint64_t>(change.stored->value_bytes)));
  }
  if (IsRangeDelete(change)) {
    parts.push_back(StrCat("[", cli::PrintableCell(change.audit->range_key()), ", ",
                           cli::PrintableCell(change.audit->range_end()), ")"));
  }
  if (const std::string lease = LeaseText(change); !lease.empty()) {
    parts.push_back("lease " + lease);
  }
  if (change.unconfirmed) parts.emplace_back("if the key existed");
  return parts.empty() ? "-" : absl::StrJoin(parts, ", ");
}

std::string ChangesTable(const std::vector<Change>& changes) {
  if (changes.empty()) return "No changes of this key were found.\n";
  cli::TableRow titles = {"revision", "change", "details"};
  if (std::ranges::any_of(changes, [](const Change& change) { return change.audit.has_value(); })) {
    titles.insert(titles.end(), {"time", "user", "certificate", "address"});
  }
  std::vector<cli::TableRow> rows;
  for (const Change& change : changes) {
    cli::TableRow row = {StrCat(change.revision), KindName(change), DetailsText(change)};
    if (const auto& audit = change.audit) {
      row.insert(row.end(), {TimeText(audit->time_unix_micros()), cli::PrintableCell(audit->user()),
                             cli::PrintableCell(audit->certificate_name()),
                             cli::PrintableCell(audit->address())});
    }
    row.resize(titles.size(), "-");
    rows.push_back(std::move(row));
  }
  return cli::TableText(titles, rows, titles.size());
}

std::vector<std::string> Warnings(const History& history) {
  std::vector<std::string> warnings;
  if (!history.revisions.error.ok()) {
    warnings.push_back(StrCat("Revisions before ", history.revisions.first,
                              " could not be read: ", history.revisions.error.message()));
  }
  if (!history.members_error.ok()) {
    warnings.push_back(StrCat("No audit log could be searched: ", history.members_error.message()));
  }
  for (const MemberAudit& member : history.members) {
    if (member.state != AuditState::kFailed) continue;
    warnings.push_back(StrCat("The audit log of member ", member.name, " could not be searched",
                              member.changes.empty() ? ": " : " to its end: ", member.error));
  }
  return warnings;
}

std::string GapsNotice(const MemberAudit& member) {
  std::vector<std::string> gaps;
  for (const kvorumpb::AuditGap& gap : member.gaps) {
    if (gaps.size() == kListedGapsMax) {
      gaps.push_back(StrCat("and ", member.gaps.size() - kListedGapsMax, " more"));
      break;
    }
    const std::string end =
        gap.last_revision() == 0 ? " and later" : StrCat(" to ", gap.last_revision());
    gaps.push_back(StrCat(gap.first_revision(), end, " (", gap.reason(), ")"));
  }
  return StrCat("The audit log of member ", member.name, " may lack revisions ",
                absl::StrJoin(gaps, ", "), ".");
}

std::vector<std::string> Notices(const History& history) {
  std::vector<std::string> notices;
  if (history.more) {
    notices.push_back(StrCat("There are older changes. Raise --limit, or continue with --rev ",
                             history.changes.back().revision - 1, "."));
  }
  if (history.revisions.compacted) {
    notices.push_back(StrCat("This key's changes before revision ", history.revisions.first,
                             " are compacted, so only audit logs can show them."));
  }
  const auto add = [&](AuditState state, std::string_view sentence) {
    std::vector<std::string> names;
    for (const MemberAudit& member : history.members) {
      if (member.state == state) names.push_back(member.name);
    }
    if (names.empty()) return;
    notices.push_back(StrCat(sentence, names.size() == 1 ? "member " : "members ",
                             absl::StrJoin(names, ", "), "."));
  };
  add(AuditState::kDisabled, "Times and users need kvorum's --audit-log, which is not set on ");
  add(AuditState::kExcluded, "This key is excluded from the audit log on ");
  add(AuditState::kDenied, "Only the root role may read times and users from ");
  for (const MemberAudit& member : history.members) {
    if (!member.gaps.empty()) notices.push_back(GapsNotice(member));
  }
  return notices;
}

Json TextOrNull(const std::string& text) { return text.empty() ? Json() : Json(text); }

Json AuditJson(const Change& change) {
  if (!change.audit) return {};
  const AuditChange& audit = *change.audit;
  Json json = {{"time", TimeText(audit.time_unix_micros())},
               {"user", audit.user()},
               {"certificateName", audit.certificate_name()},
               {"address", audit.address()},
               {"method", audit.method()},
               {"member", change.member}};
  if (IsRangeDelete(change)) {
    json["rangeKey"] = absl::Base64Escape(audit.range_key());
    json["rangeEnd"] = absl::Base64Escape(audit.range_end());
  }
  return json;
}

Json ChangeJson(const Change& change) {
  const bool has_value = change.stored && !change.deleted;
  return {{"revision", change.revision},
          {"change", KindName(change)},
          {"unconfirmed", change.unconfirmed},
          {"version", has_value ? Json(change.stored->version) : Json()},
          {"valueSize", has_value ? Json(change.stored->value_bytes) : Json()},
          {"lease", TextOrNull(LeaseText(change))},
          {"audit", AuditJson(change)}};
}

const char* StateName(AuditState state) {
  switch (state) {
    case AuditState::kSearched:
      return "searched";
    case AuditState::kDisabled:
      return "disabled";
    case AuditState::kExcluded:
      return "excluded";
    case AuditState::kDenied:
      return "denied";
    case AuditState::kFailed:
      break;
  }
  return "failed";
}

Json MemberJson(const MemberAudit& member) {
  Json gaps = Json::array();
  for (const kvorumpb::AuditGap& gap : member.gaps) {
    gaps.push_back(
        {{"reason", gap.reason()},
         {"firstRevision", gap.first_revision()},
         {"lastRevision", gap.last_revision() == 0 ? Json() : Json(gap.last_revision())}});
  }
  return {{"id", HexId(member.id)},
          {"name", member.name},
          {"auditLog", StateName(member.state)},
          {"error", TextOrNull(member.error)},
          {"gaps", gaps}};
}

}  // namespace

std::string HistoryText(const History& history) {
  std::string text = ChangesTable(history.changes);
  for (const std::string& line : Warnings(history)) {
    StrAppend(&text, "WARNING: ", cli::Printable(line), "\n");
  }
  for (const std::string& line : Notices(history)) {
    StrAppend(&text, "NOTICE: ", cli::Printable(line), "\n");
  }
  return text;
}

std::string HistoryJson(const std::string& key, const History& history) {
  const Revisions& revisions = history.revisions;
  Json json = {{"key", absl::Base64Escape(key)},
               {"keyText", cli::Printable(key)},
               {"revision", revisions.last},
               {"compactedBefore", revisions.compacted ? Json(revisions.first) : Json()},
               {"more", history.more},
               {"changes", Json::array()},
               {"members", Json::array()},
               {"warnings", Warnings(history)}};
  for (const Change& change : history.changes) json["changes"].push_back(ChangeJson(change));
  for (const MemberAudit& member : history.members) json["members"].push_back(MemberJson(member));
  return json.dump(-1, ' ', /*ensure_ascii=*/true, Json::error_handler_t::replace) + "\n";
}

}  // namespace kvorum::ctl::history
