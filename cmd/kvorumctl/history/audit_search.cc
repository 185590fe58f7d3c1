#include "cmd/kvorumctl/history/audit_search.h"

#include <algorithm>

#include "mvcc/prefix_end.h"

namespace kvorum::ctl::history {
namespace {

// These bound the memory for the changes and gaps of one member.
constexpr size_t kMaxAuditRecords = 100'000;
constexpr size_t kMaxAuditGaps = 10'000;

void AddGaps(const kvorumpb::AuditSearchResponse& page, MemberAudit* audit) {
  for (const kvorumpb::AuditGap& gap : page.gaps()) {
    // A gap can be reported before and after it is written, and before and after its end is known.
    const bool repeated = std::ranges::any_of(audit->gaps, [&gap](const kvorumpb::AuditGap& newer) {
      return newer.first_revision() == gap.first_revision() && newer.reason() == gap.reason() &&
             newer.to_unix_micros() == gap.to_unix_micros();
    });
    if (gap.reason() == "output stream") {
      audit->state = AuditState::kStreamed;
    } else if (!repeated) {
      audit->gaps.push_back(gap);
    }
  }
}

Status ReadPages(const SearchRpc& search, kvorumpb::AuditSearchRequest& request,
                 MemberAudit* audit) {
  int64_t missing = request.limit();
  while (audit->changes.size() < kMaxAuditRecords) {
    kvorumpb::AuditSearchResponse page;
    RETURN_IF_ERROR(search(request, &page));
    if (page.enabled() && !page.supports_filters()) {
      return absl::FailedPreconditionError("the member runs kvorum 0.2; upgrade it");
    }
    if (page.excluded()) audit->state = AuditState::kExcluded;
    if (!page.enabled()) audit->state = AuditState::kDisabled;
    AddGaps(page, audit);
    for (const kvorumpb::AuditChange& change : page.changes()) {
      audit->changes.push_back(change);
      if (IsCertain(request.key(), request.prefix(), change)) --missing;
    }
    if (missing <= 0 || page.next_cursor().empty()) return absl::OkStatus();
    if (audit->gaps.size() >= kMaxAuditGaps) {
      return absl::ResourceExhaustedError("the log has too many gaps");
    }
    if (page.next_cursor() == request.cursor()) {
      return absl::InternalError("the search makes no progress");
    }
    request.set_cursor(page.next_cursor());
    // Pages grow, so that many range deletes need few requests.
    request.set_limit(std::max<int64_t>(missing, std::ssize(audit->changes)));
  }
  return absl::ResourceExhaustedError("too many range deletes cover the key");
}

}  // namespace

bool IsCertain(const std::string& key, bool prefix, const kvorumpb::AuditChange& change) {
  if (change.kind() != kvorumpb::AuditChange::DELETE_RANGE) return true;
  if (!prefix || !change.range_key().starts_with(key)) return false;
  const std::string unbounded(1, '\0');
  const std::string end = mvcc::PrefixEnd(key);
  return end == unbounded || (change.range_end() != unbounded && change.range_end() <= end);
}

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
