#include "ctl/history/audit_search.h"

#include <algorithm>

namespace kvorum::ctl::history {
namespace {

// Bounds the memory for the changes and gaps of one member.
constexpr size_t kMaxAuditRecords = 100'000;

Status ReadPages(const SearchRpc& search, kvorumpb::AuditSearchRequest& request,
                 MemberAudit* audit) {
  int64_t missing = request.limit();
  while (audit->changes.size() + audit->gaps.size() < kMaxAuditRecords) {
    kvorumpb::AuditSearchResponse page;
    RETURN_IF_ERROR(search(request, &page));
    if (page.excluded()) audit->state = AuditState::kExcluded;
    if (!page.enabled()) audit->state = AuditState::kDisabled;
    audit->gaps.insert(audit->gaps.end(), page.gaps().begin(), page.gaps().end());
    for (const kvorumpb::AuditChange& change : page.changes()) {
      audit->changes.push_back(change);
      if (change.kind() != kvorumpb::AuditChange::DELETE_RANGE) --missing;
    }
    if (missing <= 0 || page.next_cursor().empty()) return absl::OkStatus();
    request.set_cursor(page.next_cursor());
    // Pages grow, so that many range deletes need few requests.
    request.set_limit(std::max<int64_t>(missing, std::ssize(audit->changes)));
  }
  return absl::ResourceExhaustedError("too many range deletes cover the key");
}

}  // namespace

MemberAudit SearchAuditLog(const SearchRpc& search, kvorumpb::AuditSearchRequest request) {
  MemberAudit audit;
  const Status status = ReadPages(search, request, &audit);
  if (absl::IsUnimplemented(status)) {
    audit.state = AuditState::kDisabled;
  } else if (status.message() == "etcdserver: permission denied") {
    audit.state = AuditState::kDenied;
  } else if (!status.ok()) {
    audit.state = AuditState::kFailed;
    audit.error = std::string(status.message());
  }
  return audit;
}

}  // namespace kvorum::ctl::history
