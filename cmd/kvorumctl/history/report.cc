#include "cmd/kvorumctl/history/report.h"

#include <absl/strings/escaping.h>
#include <absl/strings/str_join.h>
#include <absl/time/time.h>

#include <algorithm>

#include <nlohmann/json.hpp>

#include "base/go/human_bytes.h"
#include "base/strings.h"
#include "base/url_credentials.h"
#include "cmd/cli/printable.h"
#include "cmd/cli/table.h"

namespace kvorum::ctl::history {
namespace {

using Json = nlohmann::ordered_json;
using kvorumpb::AuditChange;

constexpr size_t kListedGapsMax = 3;  // For each member.
constexpr size_t kListedUndosMax = 5;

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

std::string KeyText(const Change& change) {
  const bool several = change.stored && change.stored->keys > 1;
  if (!several) return cli::PrintableName(KeyOf(change));
  return StrCat(change.stored->keys, " keys under ", cli::PrintableName(KeyOf(change)));
}

std::string DetailsText(const Change& change, bool is_prefix) {
  std::vector<std::string> parts;
  if (change.stored && !change.deleted) {
    parts.push_back(StrCat("version ", change.stored->version));
    parts.push_back(HumanBytes(static_cast<uint64_t>(change.stored->value_bytes)));
  }
  if (IsRangeDelete(change)) {
    parts.push_back(StrCat("[", cli::PrintableName(change.audit->range_key()), ", ",
                           cli::PrintableName(change.audit->range_end()), ")"));
  }
  if (const std::string lease = LeaseText(change); !lease.empty()) {
    parts.push_back("lease " + lease);
  }
  if (change.unconfirmed)
    parts.emplace_back(is_prefix ? "if such keys existed" : "if the key existed");
  return parts.empty() ? "-" : absl::StrJoin(parts, ", ");
}

// An empty list proves nothing if a source of changes could not be searched.
std::string EmptyListText(const History& history) {
  const Query& query = history.query;
  const char* const scope = query.prefix ? "under this prefix" : "of this key";
  if (!HasFailure(history)) return StrCat("No changes ", scope, " were found.\n");
  std::string text = StrCat("The search is incomplete, so there may be changes ", scope, ".\n");
  if (!query.needs_audit()) return text;
  return StrCat(
      text,
      "To list the uncompacted changes without an audit log, omit --since, --until and --by-user",
      query.key.empty() ? ", and pass --prefix.\n" : ".\n");
}

std::string ChangesTable(const std::vector<Change>& changes, bool is_prefix) {
  cli::TableRow titles = {"revision", "change", "details"};
  if (is_prefix) titles.insert(titles.end() - 1, "key");
  if (std::ranges::any_of(changes, [](const Change& change) { return change.audit.has_value(); })) {
    titles.insert(titles.end(), {"time", "user", "certificate", "address"});
  }
  std::vector<cli::TableRow> rows;
  for (const Change& change : changes) {
    cli::TableRow row = {StrCat(change.revision), KindName(change), DetailsText(change, is_prefix)};
    if (is_prefix) row.insert(row.end() - 1, KeyText(change));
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

std::string GapText(const kvorumpb::AuditGap& gap) {
  const std::string end =
      gap.last_revision() == 0 ? " and later" : StrCat(" to ", gap.last_revision());
  return StrCat(gap.first_revision(), end, " (", gap.reason(), ")");
}

// Returns sentences about the members' states and gaps: those that can hide a change if `hiding` is
// set, and otherwise the rest.
std::vector<std::string> MemberSentences(const History& history, bool hiding) {
  std::vector<std::string> sentences;
  const auto add = [&](AuditState state, std::string_view sentence) {
    std::vector<std::string> names;
    for (const MemberAudit& member : history.members) {
      if (member.state == state && HidesChanges(member, history) == hiding) {
        names.push_back(member.name);
      }
    }
    if (names.empty()) return;
    sentences.push_back(StrCat(sentence, names.size() == 1 ? "member " : "members ",
                               absl::StrJoin(names, ", "), "."));
  };
  add(AuditState::kDisabled, "Times and users need kvorum's --audit-log, which is not set on ");
  add(AuditState::kExcluded, StrCat("This ", history.query.prefix ? "prefix" : "key",
                                    " is excluded from the audit log on "));
  add(AuditState::kDenied, "Only the root role may read times and users from ");
  add(AuditState::kStreamed,
      "An audit log on standard output cannot be searched. Times, users and compacted changes are "
      "only in the collected output of ");
  int64_t removed = 0;
  int64_t restored = 0;
  for (const MemberAudit& member : history.members) {
    std::vector<std::string> gaps;
    for (const kvorumpb::AuditGap& gap : member.gaps) {
      if (HidesChanges(gap, history) != hiding) continue;
      if (gap.reason() == kRemovedMember) {
        removed = std::max(removed, gap.last_revision());
      } else if (gap.reason() == kEarlierMember && hiding) {
        restored = std::max(restored, gap.last_revision());
      } else {
        gaps.push_back(GapText(gap));
      }
    }
    if (gaps.empty()) continue;
    if (gaps.size() > kListedGapsMax) {
      gaps[kListedGapsMax] = StrCat("and ", gaps.size() - kListedGapsMax, " more");
      gaps.resize(kListedGapsMax + 1);
    }
    sentences.push_back(StrCat("The audit log of member ", member.name, " may lack revisions ",
                               absl::StrJoin(gaps, ", "),
                               hiding ? ", so changes may be missing from this list." : "."));
  }
  if (removed != 0) {
    sentences.push_back(StrCat("The audit logs of removed members cannot be searched, so ",
                               hiding ? "changes" : "times and users", " up to revision ", removed,
                               " may be missing from this list.",
                               history.query.needs_audit()
                                   ? " Without a time or user, it has all uncompacted changes."
                                   : ""));
  }
  if (restored != 0) {
    sentences.push_back(
        StrCat("An audit log dates from before a restore or a rejoin. Up to revision ", restored,
               ", this list may lack changes, or show some that were discarded."));
  }
  return sentences;
}

std::vector<std::string> Warnings(const History& history) {
  std::vector<std::string> warnings = MemberSentences(history, /*hiding=*/true);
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
  for (std::string& warning : warnings) warning = MaskUrlCredentials(warning);
  return warnings;
}

std::vector<std::string> Notices(const History& history) {
  const Query& query = history.query;
  std::vector<std::string> notices;
  if (query.since_unix_micros != 0 || query.until_unix_micros != 0) {
    notices.push_back(StrCat(
        "The period searched is from ",
        query.since_unix_micros == 0 ? "the oldest record" : TimeText(query.since_unix_micros),
        " to ", query.until_unix_micros == 0 ? "now" : TimeText(query.until_unix_micros), "."));
  }
  if (!query.prefix && std::ranges::all_of(history.changes, &Change::unconfirmed)) {
    notices.emplace_back("To search all keys that begin with this one, add --prefix.");
  }
  if (history.cut_revision) {
    notices.push_back(StrCat("There are more changes, also at revision ",
                             history.changes.back().revision, ". Raise --limit."));
  } else if (history.more) {
    notices.push_back(StrCat("There are older changes. Raise --limit, or continue with --rev ",
                             history.changes.back().revision - 1, "."));
  }
  if (history.revisions.compacted) {
    notices.push_back(StrCat(query.prefix ? "The" : "This key's", " changes before revision ",
                             history.revisions.first,
                             " are compacted, so only audit logs can show them."));
  }
  for (std::string& sentence : MemberSentences(history, /*hiding=*/false)) {
    notices.push_back(std::move(sentence));
  }
  if (history.has_compacted_deletes) {
    notices.emplace_back(
        "A delete whose previous revision is compacted can be undone only from a backup, with "
        "`kvorumctl restore-keys --from-snapshot FILE KEY`.");
  }
  const auto deletes_namespace = [&query](const Change& change) {
    const std::string& key = query.prefix ? KeyOf(change) : query.key;
    return change.deleted && key.starts_with("/registry/namespaces/");
  };
  if (std::ranges::any_of(history.changes, deletes_namespace)) {
    notices.emplace_back(
        "Kubernetes deletes a namespace over many revisions, so undoing the last one does not "
        "bring it back. Use `kvorumctl restore-keys --kubernetes-namespace NAME` with a revision "
        "from before the deletion began.");
  }
  if (history.partial_undos) {
    notices.emplace_back(
        "This user may not read all keys, so an undo covers only the searched ones.");
  }
  return notices;
}

std::string UndoText(const std::vector<Undo>& undos) {
  std::string text;
  for (size_t i = 0; i < std::min(undos.size(), kListedUndosMax); ++i) {
    StrAppend(&text, "To undo the delete at revision ", undos[i].revision, ", run:\n  ",
              undos[i].command, "\n");
  }
  if (undos.size() > kListedUndosMax) text += "-w json gives the commands for older deletes.\n";
  return text;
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

Json TimeOrNull(int64_t unix_micros) {
  return unix_micros == 0 ? Json() : Json(TimeText(unix_micros));
}

Json ChangeJson(const Change& change, bool is_prefix) {
  const bool has_value = change.stored && !change.deleted;
  Json json = {{"revision", change.revision},
               {"change", KindName(change)},
               {"unconfirmed", change.unconfirmed},
               {"version", has_value ? Json(change.stored->version) : Json()},
               {"valueSize", has_value ? Json(change.stored->value_bytes) : Json()},
               {"lease", TextOrNull(LeaseText(change))},
               {"audit", AuditJson(change)}};
  if (is_prefix && !IsRangeDelete(change)) {
    json["key"] = absl::Base64Escape(KeyOf(change));
    json["keyText"] = cli::Printable(KeyOf(change));
    json["keys"] = change.stored ? change.stored->keys : 1;
  }
  return json;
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
    case AuditState::kStreamed:
      return "streamed";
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
          {"error", TextOrNull(MaskUrlCredentials(member.error))},
          {"gaps", gaps}};
}

}  // namespace

std::string HistoryText(const History& history) {
  std::string text = history.changes.empty() ? EmptyListText(history)
                                             : ChangesTable(history.changes, history.query.prefix);
  for (const std::string& line : Warnings(history)) {
    StrAppend(&text, "WARNING: ", cli::Printable(line), "\n");
  }
  for (const std::string& line : Notices(history)) {
    StrAppend(&text, "NOTICE: ", cli::Printable(line), "\n");
  }
  return text + UndoText(history.undos);
}

std::string HistoryJson(const History& history) {
  const Query& query = history.query;
  const std::string& key = query.key;
  const Revisions& revisions = history.revisions;
  Json json = {{"key", absl::Base64Escape(key)},
               {"keyText", cli::Printable(key)},
               {"prefix", query.prefix},
               {"since", TimeOrNull(query.since_unix_micros)},
               {"until", TimeOrNull(query.until_unix_micros)},
               {"revision", revisions.last},
               {"compactedBefore", revisions.compacted ? Json(revisions.first) : Json()},
               {"more", history.more},
               {"changes", Json::array()},
               {"members", Json::array()},
               {"undo", Json::array()},
               {"warnings", Warnings(history)}};
  for (const Change& change : history.changes) {
    json["changes"].push_back(ChangeJson(change, query.prefix));
  }
  for (const Undo& undo : history.undos) {
    json["undo"].push_back({{"revision", undo.revision}, {"command", undo.command}});
  }
  for (const MemberAudit& member : history.members) json["members"].push_back(MemberJson(member));
  return json.dump(-1, ' ', /*ensure_ascii=*/true, Json::error_handler_t::replace) + "\n";
}

}  // namespace kvorum::ctl::history
