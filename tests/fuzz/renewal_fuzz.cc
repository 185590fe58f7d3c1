// Fuzzes the decoders of batched lease renewals. The input serves as a request and as a response.
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "server/peer/codec/renewal_codec.h"
#include "tests/fuzz/target.h"

namespace kvorum::server::peer::renewal_fuzz {
namespace {

constexpr size_t kFieldBytes = 8;

int64_t FieldAt(std::string_view body, size_t offset) {
  return static_cast<int64_t>(ReadBigEndian64(body.substr(offset)));
}

void FuzzRequest(std::string_view body) {
  const size_t count = body.size() / kFieldBytes;
  const bool valid = body.size() % kFieldBytes == 0 && count > 0 && count <= kMaxBatchRenewals;
  const std::optional<std::vector<LeaseId>> ids = DecodeRenewalBatch(body);
  CHECK_EQ(ids.has_value(), valid);
  if (ids) CHECK(EncodeRenewalBatch(*ids) == body);
}

// Decodes `body` as the response to a request for the IDs that it names, and to other requests.
void FuzzResponse(std::string_view body) {
  std::vector<LeaseId> ids;
  bool valid = body.size() % (2 * kFieldBytes) == 0;
  for (size_t at = 0; at + 2 * kFieldBytes <= body.size(); at += 2 * kFieldBytes) {
    ids.emplace_back(FieldAt(body, at));
    valid = valid && FieldAt(body, at + kFieldBytes) >= kRenewalPending;
  }
  const std::optional<std::vector<int64_t>> results = DecodeRenewalResults(ids, body);
  CHECK_EQ(results.has_value(), valid);
  if (!results || ids.empty()) return;
  CHECK_EQ(results->size(), ids.size());
  CHECK(EncodeRenewalResults(ids, *results) == body);

  // The TTL of one lease must never be reported for another.
  ids.back() = LeaseId(ids.back().value() ^ 1);
  CHECK(!DecodeRenewalResults(ids, body));
  ids.pop_back();
  CHECK(!DecodeRenewalResults(ids, body));
}

}  // namespace

KVORUM_FUZZ(renewal, bytes) {
  FuzzRequest(bytes);
  FuzzResponse(bytes);
  // libFuzzer's inputs are shorter than the largest batch, so this moves them to that limit.
  FuzzRequest(std::string((kMaxBatchRenewals - 1) * kFieldBytes, '\0').append(bytes));
}

}  // namespace kvorum::server::peer::renewal_fuzz
