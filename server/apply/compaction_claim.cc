#include "server/apply/compaction_claim.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <string_view>

namespace kvorum::server {
namespace {

constexpr std::string_view kCompactionClaimKey = "compact_rev_key";
constexpr size_t kMaxRevisionDigits = 19;

bool ComparesClaim(const etcdserverpb::Compare& compare) {
  return compare.target() == etcdserverpb::Compare::VERSION &&
         compare.result() == etcdserverpb::Compare::EQUAL && compare.key() == kCompactionClaimKey &&
         compare.range_end().empty();
}

bool PutsClaim(const etcdserverpb::PutRequest& put) {
  return put.key() == kCompactionClaimKey && put.lease() == 0 && !put.value().empty() &&
         put.value().size() <= kMaxRevisionDigits &&
         std::ranges::all_of(put.value(), [](char c) { return absl::ascii_isdigit(c); });
}

bool GetsClaim(const etcdserverpb::RangeRequest& range) {
  return range.key() == kCompactionClaimKey && range.range_end().empty();
}

}  // namespace

bool IsCompactionClaim(const etcdserverpb::InternalRaftRequest& request) {
  // An operation of another type yields an empty request, which has no key.
  const etcdserverpb::TxnRequest& txn = request.txn();
  return txn.compare_size() == 1 && txn.success_size() == 1 && txn.failure_size() == 1 &&
         ComparesClaim(txn.compare(0)) && PutsClaim(txn.success(0).request_put()) &&
         GetsClaim(txn.failure(0).request_range());
}

}  // namespace kvorum::server
