#pragma once
// Searches one member's audit log for the changes of a key.

#include <functional>
#include <string>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "proto/audit.pb.h"

namespace kvorum::ctl::history {

enum class AuditState {
  kSearched,
  kDisabled,  // The member runs without --audit-log, or is etcd or an older release.
  kExcluded,  // The member does not log this key.
  kDenied,    // The user lacks the root role.
  kFailed,
};

struct MemberAudit {
  MemberId id;
  std::string name;
  AuditState state = AuditState::kSearched;
  std::string error;  // Set for kFailed.
  // The records that were found, even if the search failed later.
  std::vector<kvorumpb::AuditChange> changes;
  std::vector<kvorumpb::AuditGap> gaps;
};

// Runs Audit.Search. It must fail after some deadline, which bounds the number of pages.
using SearchRpc =
    std::function<Status(const kvorumpb::AuditSearchRequest&, kvorumpb::AuditSearchResponse*)>;

// Reads pages until the log ends or `request.limit()` changes are found. Range deletes do not count
// towards that limit, because they may not have affected the key. Leaves `id` and `name` unset.
MemberAudit SearchAuditLog(const SearchRpc& search, kvorumpb::AuditSearchRequest request);

}  // namespace kvorum::ctl::history
