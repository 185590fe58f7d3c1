#include "cmd/kvorumctl/history/join.h"

#include <algorithm>
#include <map>
#include <utility>

namespace kvorum::ctl::history {
namespace {

using kvorumpb::AuditChange;
using kvorumpb::AuditGap;
using ChangesByRevision = std::map<int64_t, Change>;

bool Overlaps(const AuditGap& gap, int64_t first, int64_t last) {
  if (gap.last_revision() != 0) last = std::min(last, gap.last_revision());
  return std::max(first, gap.first_revision()) <= last;
}

// Returns true if a change from `first` to `last`, inclusive, could be missing from the records.
bool MayBeUnlogged(const std::vector<MemberAudit>& members, int64_t first, int64_t last) {
  const auto overlaps = [&](const AuditGap& gap) { return Overlaps(gap, first, last); };
  return first <= last && std::ranges::any_of(members, [&](const MemberAudit& member) {
           return member.state != AuditState::kSearched ||
                  std::ranges::any_of(member.gaps, overlaps);
         });
}

void AddRecords(const MemberAudit& member, int64_t first_stored, ChangesByRevision* changes) {
  for (const AuditChange& record : member.changes) {
    if (record.revision() >= first_stored && !changes->contains(record.revision())) continue;
    Change& change = (*changes)[record.revision()];
    const bool deleted = record.kind() != AuditChange::PUT;
    // A restored cluster reuses revisions, so a log can have records of a discarded history.
    if (change.stored && change.deleted != deleted) continue;
    if (change.audit && change.audit->time_unix_micros() >= record.time_unix_micros()) continue;
    change.revision = record.revision();
    change.deleted = deleted;
    change.audit = record;
    change.member = member.name;
  }
}

// Returns the changes newest first, without the range deletes that found the key already deleted.
std::vector<Change> Effective(ChangesByRevision& changes, const std::vector<MemberAudit>& members) {
  std::vector<Change> effective;
  const Change* previous = nullptr;
  for (auto& [revision, change] : changes) {
    const Change* const before = std::exchange(previous, &change);
    if (!change.stored && change.audit->kind() == AuditChange::DELETE_RANGE) {
      change.unconfirmed =
          before == nullptr || MayBeUnlogged(members, before->revision + 1, revision - 1);
      if (!change.unconfirmed && before->deleted) continue;
    }
    effective.push_back(change);
  }
  std::ranges::reverse(effective);
  return effective;
}

// Returns true if the gap overlaps listed revisions that MVCC does not cover.
bool IsUncovered(const AuditGap& gap, const History& history) {
  constexpr int64_t kFirstChange = 2;
  const int64_t oldest = history.more ? history.changes.back().revision : kFirstChange;
  return Overlaps(gap, oldest, history.revisions.first - 1);
}

bool Matters(const AuditGap& gap, const History& history) {
  return IsUncovered(gap, history) ||
         std::ranges::any_of(history.changes, [&gap](const Change& change) {
           return !change.audit && Overlaps(gap, change.revision, change.revision);
         });
}

}  // namespace

History Join(Revisions revisions, std::vector<MemberAudit> members, size_t limit) {
  ChangesByRevision changes;
  for (const KeyRevision& stored : revisions.changes) {
    changes.emplace(
        stored.revision,
        Change{.revision = stored.revision, .deleted = stored.deleted, .stored = stored});
  }
  for (const MemberAudit& member : members) AddRecords(member, revisions.first, &changes);
  History history = {.revisions = std::move(revisions), .changes = Effective(changes, members)};
  ApplyLimit(std::move(members), limit, &history);
  return history;
}

const std::string& KeyOf(const Change& change) {
  return change.audit ? change.audit->key() : change.stored->key;
}

void ApplyLimit(std::vector<MemberAudit> members, size_t limit, History* history) {
  std::vector<Change>& changes = history->changes;
  history->more = changes.size() > limit;
  if (history->more) {
    history->cut_revision = changes[limit].revision == changes[limit - 1].revision;
    changes.resize(limit);
  }
  for (MemberAudit& member : members) {
    std::erase_if(member.gaps, [&](const AuditGap& gap) { return !Matters(gap, *history); });
  }
  history->members = std::move(members);
}

bool HidesChanges(const AuditGap& gap, const History& history) {
  if (gap.reason() == kExcludedKeys) return false;
  if (gap.reason() == kBeforeTheLog && !history.query.needs_audit()) return false;
  return IsUncovered(gap, history);
}

bool HidesChanges(const MemberAudit& member, const History& history) {
  if (member.state == AuditState::kSearched) return false;
  return member.state == AuditState::kFailed || history.query.needs_audit();
}

bool HasFailure(const History& history) {
  const auto hides = [&history](const auto& cause) { return HidesChanges(cause, history); };
  return !history.revisions.error.ok() || !history.members_error.ok() ||
         std::ranges::any_of(history.members, [&hides](const MemberAudit& member) {
           return hides(member) || std::ranges::any_of(member.gaps, hides);
         });
}

}  // namespace kvorum::ctl::history
