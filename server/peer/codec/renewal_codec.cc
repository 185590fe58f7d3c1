#include "server/peer/codec/renewal_codec.h"

#include "base/bytes.h"

namespace kvorum::server::peer {
namespace {

constexpr size_t kRenewalFieldBytes = sizeof(int64_t);

int64_t TakeRenewalField(std::string_view* body) {
  const uint64_t value = ReadBigEndian64(body->substr(0, kRenewalFieldBytes));
  body->remove_prefix(kRenewalFieldBytes);
  return static_cast<int64_t>(value);
}

}  // namespace

std::string EncodeRenewalBatch(std::span<const LeaseId> ids) {
  std::string body;
  for (const LeaseId id : ids) AppendBigEndian64(&body, static_cast<uint64_t>(id.value()));
  return body;
}

std::optional<std::vector<LeaseId>> DecodeRenewalBatch(std::string_view body) {
  if (body.empty() || body.size() % kRenewalFieldBytes != 0 ||
      body.size() > kMaxBatchRenewals * kRenewalFieldBytes) {
    return std::nullopt;
  }
  std::vector<LeaseId> ids;
  while (!body.empty()) ids.emplace_back(TakeRenewalField(&body));
  return ids;
}

std::string EncodeRenewalResults(std::span<const LeaseId> ids, std::span<const int64_t> results) {
  std::string body;
  for (size_t i = 0; i < ids.size(); ++i) {
    AppendBigEndian64(&body, static_cast<uint64_t>(ids[i].value()));
    AppendBigEndian64(&body, static_cast<uint64_t>(results[i]));
  }
  return body;
}

std::optional<std::vector<int64_t>> DecodeRenewalResults(std::span<const LeaseId> ids,
                                                         std::string_view body) {
  if (body.size() != ids.size() * 2 * kRenewalFieldBytes) return std::nullopt;
  std::vector<int64_t> results;
  for (const LeaseId id : ids) {
    if (TakeRenewalField(&body) != id.value()) return std::nullopt;
    results.push_back(TakeRenewalField(&body));
    if (results.back() < kRenewalPending) return std::nullopt;
  }
  return results;
}

}  // namespace kvorum::server::peer
