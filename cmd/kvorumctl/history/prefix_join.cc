#include "cmd/kvorumctl/history/prefix_join.h"

#include <algorithm>
#include <functional>
#include <set>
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

void AddUnloggedRevisions(const Revisions& revisions, std::vector<Change>* changes) {
  std::set<int64_t> logged;
  for (const Change& change : *changes) logged.insert(change.revision);
  for (const KeyRevision& stored : revisions.changes) {
    if (logged.contains(stored.revision)) continue;
    changes->push_back({.revision = stored.revision, .deleted = stored.deleted, .stored = stored});
  }
  std::ranges::stable_sort(*changes, std::greater(), &Change::revision);
}

}  // namespace

History JoinFromAudit(const Query& query, KeySource& source, int64_t last,
                      std::vector<MemberAudit> members, size_t limit) {
  History history = {.revisions = {.first = last + 1, .last = last}};
  for (Change& change : MergedRecords(members)) {
    if (history.changes.size() > limit) break;
    if (Confirm(query, source, &change)) history.changes.push_back(std::move(change));
  }
  const int64_t oldest = history.changes.size() > limit ? history.changes.back().revision : 1;
  if (!query.needs_audit() && (members.empty() || MayBeUnlogged(members, oldest, last))) {
    history.revisions.error = ReplayUncompacted(source, oldest, limit + 1, &history.revisions);
    AddUnloggedRevisions(history.revisions, &history.changes);
  }
  history.query = query;
  ApplyLimit(std::move(members), limit, &history);
  return history;
}

}  // namespace kvorum::ctl::history
