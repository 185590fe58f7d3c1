#include "cmd/kvorumctl/history/prefix_join.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace kvorum::ctl::history {
namespace {

using kvorumpb::AuditChange;

// Returns the records of all members, newest first.
std::vector<Change> MergedRecords(const std::vector<MemberAudit>& members) {
  std::vector<Change> changes;
  for (const MemberAudit& member : members) {
    for (const AuditChange& record : member.changes) {
      changes.push_back({.revision = record.revision(),
                         .deleted = record.kind() != AuditChange::PUT,
                         .audit = record,
                         .member = member.name});
    }
  }
  std::ranges::stable_sort(changes, std::greater(), &Change::revision);
  return changes;
}

// Returns false if MVCC shows that the change is a range delete that found none of the keys.
bool Confirm(const Query& query, KeySource& source, Change* change) {
  if (IsCertain(query.key, query.prefix, *change->audit)) return true;
  const StatusOr<KeySource::State> before = source.Get(change->revision - 1);
  change->unconfirmed = !before.ok() || before->compacted;
  return change->unconfirmed || before->key.has_value();
}

// Reads the `limit` newest changes from `first` on, as far as they are not compacted.
Status ReplayUncompacted(KeySource& source, int64_t first, size_t limit, Revisions* revisions) {
  for (;;) {
    ASSIGN_OR_RETURN(const KeySource::Events events, source.Replay(first, revisions->last, limit));
    if (events.compact_revision == 0) {
      revisions->changes.assign(events.newest.begin(), events.newest.end());
      break;
    }
    if (events.compact_revision <= first) {
      return absl::InternalError("the watch was cancelled with an invalid compact revision");
    }
    first = events.compact_revision;
    revisions->compacted = true;
    if (first > revisions->last) return absl::OkStatus();
  }
  // A compaction may drop the deletions at its own revision.
  revisions->first = revisions->compacted ? first + 1 : first;
  if (revisions->changes.size() >= limit) {
    revisions->first = revisions->changes.back().revision;
    revisions->compacted = false;
  }
  return absl::OkStatus();
}

bool Describes(const Change& record, const KeyRevision& stored) {
  if (record.revision != stored.revision || record.deleted != stored.deleted) return false;
  if (record.audit->kind() == AuditChange::DELETE_RANGE) return true;
  return stored.keys > 1 ? KeyOf(record).starts_with(stored.key) : KeyOf(record) == stored.key;
}

// Returns the records that MVCC does not contradict, and the stored changes that have no record.
std::vector<Change> Reconciled(const std::vector<Change>& records, const Revisions& revisions) {
  std::vector<Change> changes = records;
  // The limit may have cut the first revision short.
  std::erase_if(changes, [&](const Change& record) {
    return record.revision > revisions.first &&
           std::ranges::none_of(revisions.changes,
                                [&](auto& stored) { return Describes(record, stored); });
  });
  for (const KeyRevision& stored : revisions.changes) {
    if (std::ranges::any_of(records, [&](auto& record) { return Describes(record, stored); })) {
      continue;
    }
    changes.push_back({.revision = stored.revision, .deleted = stored.deleted, .stored = stored});
  }
  std::ranges::stable_sort(changes, std::greater(), &Change::revision);
  return changes;
}

}  // namespace

History JoinFromAudit(const Query& query, KeySource& source, int64_t last,
                      std::vector<MemberAudit> members, size_t limit) {
  History history = {.revisions = {.first = last + 1, .last = last}};
  for (Change& change : MergedRecords(members)) {
    if (history.changes.size() > limit) break;
    if (Confirm(query, source, &change)) history.changes.push_back(std::move(change));
  }
  if (!query.needs_audit()) {
    const std::vector<Change> records = history.changes;
    // Records that fill the limit bound the scan, unless MVCC contradicts some of them.
    for (const int64_t first : {records.size() > limit ? records.back().revision : 1, int64_t{1}}) {
      history.revisions.error = ReplayUncompacted(source, first, limit + 1, &history.revisions);
      history.changes = Reconciled(records, history.revisions);
      if (first == 1 || history.changes.size() > limit) break;
    }
  }
  history.query = query;
  ApplyLimit(std::move(members), limit, &history);
  return history;
}

}  // namespace kvorum::ctl::history
