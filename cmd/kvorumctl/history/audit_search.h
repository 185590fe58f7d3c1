#pragma once
// Searches one member's audit log for the changes of a key or a prefix.

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "proto/audit.pb.h"

namespace kvorum::ctl::history {

enum class AuditState {
  kSearched,
  kDisabled,  // The member runs without --audit-log, or is etcd.
  kExcluded,  // The member does not log this key.
  kDenied,    // The user lacks the root role.
  kStreamed,  // The member writes its log to standard output or standard error.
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

// The reasons of the gaps whose records were never meant to be there.
inline constexpr std::string_view kBeforeTheLog = "before the log";
inline constexpr std::string_view kExcludedKeys = "excluded keys";
// The reasons of the gaps that concern the logs of former members.
inline constexpr std::string_view kRemovedMember = "removed member";
inline constexpr std::string_view kEarlierMember = "earlier member";

// Returns false for a range delete that may have found none of the requested keys.
bool IsCertain(const std::string& key, bool prefix, const kvorumpb::AuditChange& change);

// Runs Audit.Search, with a timeout for each page.
using SearchRpc =
    std::function<Status(const kvorumpb::AuditSearchRequest&, kvorumpb::AuditSearchResponse*)>;

// Reads pages until the log ends or `request.limit()` changes are found. Only certain changes count
// towards that limit. Leaves `id` and `name` unset.
MemberAudit SearchAuditLog(const SearchRpc& search, kvorumpb::AuditSearchRequest request);

}  // namespace kvorum::ctl::history
