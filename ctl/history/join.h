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

#include "ctl/history/audit_search.h"
#include "ctl/history/revisions.h"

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

struct History {
  Revisions revisions;
  std::vector<Change> changes;  // Newest first.
  bool more = false;            // Older changes were left out because of the limit.
  // Each member keeps only the gaps that can hide a change or its author.
  std::vector<MemberAudit> members;
  Status members_error;  // Why `members` is empty, if it is.
};

// Returns the `limit` newest changes. The inputs must have been read with a higher limit.
History Join(Revisions revisions, std::vector<MemberAudit> members, size_t limit);

// Returns true if a part of the history could not be read.
bool HasFailure(const History& history);

}  // namespace kvorum::ctl::history
