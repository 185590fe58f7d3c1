#pragma once
// Builds the history of a prefix, and a history that is filtered by time or user.
//
// Without a filter, MVCC decides which changes happened in the revisions that it covers. Otherwise
// the audit logs do, and MVCC only confirms the range deletes that may have found none of the keys.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "cmd/kvorumctl/history/join.h"

namespace kvorum::ctl::history {

// Returns the `limit` newest changes up to the revision `last`. `source` reads the keys of `query`.
// `members` must have been searched with a higher limit.
History JoinFromAudit(const Query& query, KeySource& source, int64_t last,
                      std::vector<MemberAudit> members, size_t limit);

}  // namespace kvorum::ctl::history
