#pragma once
// Joins a key's MVCC revisions with the audit records of all members, by revision.
//
// In the revisions that MVCC covers, it alone decides which changes happened. Older changes come
// from the audit logs. Those record a range delete without its keys, so whether it deleted this key
// is inferred from the preceding change.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cmd/kvorumctl/history/audit_search.h"
#include "cmd/kvorumctl/history/query.h"
#include "cmd/kvorumctl/history/revisions.h"

namespace kvorum::ctl::history {

// At least one of `stored` and `audit` is set.
struct Change {
  int64_t revision = 0;
  bool deleted = false;
  // Set for a range delete if it is unknown whether the key existed at the time.
  bool unconfirmed = false;
  std::optional<KeyRevision> stored;
  std::optional<kvorumpb::AuditChange> audit;
  std::string member;  // The member that logged `audit`.
};

// Returns the key of a change under a prefix, or "" for a range delete.
const std::string& KeyOf(const Change& change);

struct Undo {
  int64_t revision = 0;
  std::string command;  // Printable, and quoted for a shell.
};

struct History {
  Query query;
  Revisions revisions;
  std::vector<Change> changes;  // Newest first.
  bool more = false;            // Older changes were left out because of the limit.
  bool cut_revision = false;    // Some of those belong to the oldest listed revision.
  // Each member keeps only the gaps that can hide a change or its author.
  std::vector<MemberAudit> members;
  Status members_error;                // Why `members` is empty, if it is.
  std::vector<Undo> undos;             // Newest first.
  bool has_compacted_deletes = false;  // A listed delete has no undo because of a compaction.
  bool partial_undos = false;          // The undos cover only the keys of the query.
};

// Returns the `limit` newest changes. The inputs must have been read with a higher limit.
History Join(Revisions revisions, std::vector<MemberAudit> members, size_t limit);

// Keeps the `limit` newest changes of `history`, and adds `members` with the gaps that matter.
void ApplyLimit(std::vector<MemberAudit> members, size_t limit, History* history);

// Returns true if the list may lack a change because of the gap, or because of the member's state.
// Changes that the cluster is not configured to keep count only if the query asks for their time
// or user.
bool HidesChanges(const kvorumpb::AuditGap& gap, const History& history);
bool HidesChanges(const MemberAudit& member, const History& history);

// Returns true if a part of the history could not be read, or is lost.
bool HasFailure(const History& history);

}  // namespace kvorum::ctl::history
