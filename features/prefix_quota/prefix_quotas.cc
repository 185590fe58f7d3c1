#include "features/prefix_quota/prefix_quotas.h"

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "base/go/go_quote.h"
#include "base/strings.h"
#include "features/prefix_quota/prefix_growth.h"
#include "proto/kvorum.pb.h"
#include "server/for_each_put.h"

namespace kvorum::prefix_quota {
namespace {

// Returns the positions of the quotas that `request` would exceed if each of its puts created a
// key. A nested prefix precedes those that enclose it.
std::vector<size_t> QuotasAtRisk(const etcdserverpb::InternalRaftRequest& request,
                                 const Quotas& quotas, const mvcc::PrefixCounters& used) {
  absl::InlinedVector<std::pair<size_t, int64_t>, 4> charges;
  const auto charge = [&](const etcdserverpb::PutRequest& put) {
    used.ForEachPrefixOf(put.key(), [&](size_t at) { charges.emplace_back(at, MaxGrowth(put)); });
  };
  if (request.has_put()) charge(request.put());
  if (request.has_txn()) server::ForEachPut(request.txn(), charge);
  std::sort(charges.rbegin(), charges.rend());
  std::vector<size_t> at_risk;
  for (size_t i = 0; i < charges.size();) {
    const size_t at = charges[i].first;
    int64_t bytes = used.bytes(at);
    for (; i < charges.size() && charges[i].first == at; ++i) bytes += charges[i].second;
    if (bytes > quotas[at].bytes) at_risk.push_back(at);
  }
  return at_risk;
}

}  // namespace

bool HasRangeDelete(const etcdserverpb::TxnRequest& txn) {
  const auto deletes_range = [](const etcdserverpb::RequestOp& op) {
    return op.has_request_txn() ? HasRangeDelete(op.request_txn())
                                : !op.request_delete_range().range_end().empty();
  };
  return std::any_of(txn.success().begin(), txn.success().end(), deletes_range) ||
         std::any_of(txn.failure().begin(), txn.failure().end(), deletes_range);
}

PrefixQuotas::PrefixQuotas(const Quotas& quotas, const server::StoreSlot& store)
    : quotas_(quotas), store_(store), rejected_(quotas.size()) {}

bool PrefixQuotas::SurelyFits(const etcdserverpb::InternalRaftRequest& request) const {
  if (!request.has_put() && !request.has_txn()) return true;
  const std::shared_ptr<mvcc::Store> store = store_.GetReadable();
  return store != nullptr && QuotasAtRisk(request, quotas_, store->live_bytes()).empty();
}

server::Error PrefixQuotas::Check(const etcdserverpb::InternalRaftRequest& request,
                                  std::string* detail) {
  const std::shared_ptr<mvcc::Store> store = store_.GetReadable();
  if (store == nullptr) return server::Error::kRebuilding;
  for (const size_t at : QuotasAtRisk(request, quotas_, store->live_bytes())) {
    const Quota& quota = quotas_[at];
    const std::optional<int64_t> growth = request.has_put()
                                              ? PredictGrowth(*store, request.put())
                                              : PredictGrowth(*store, request.txn(), quota.prefix);
    if (!growth || store->live_bytes().bytes(at) + *growth <= quota.bytes) continue;
    rejected_[at].fetch_add(1, std::memory_order_relaxed);
    // The text omits the usage, because the user may lack read permission on the prefix.
    *detail = StrCat(GoQuote(quota.prefix), " is limited to ", quota.bytes, " bytes");
    return server::Error::kRefused;
  }
  return server::Error::kOk;
}

void PrefixQuotas::Describe(kvorumpb::DescribeResponse* response) const {
  constexpr size_t kMaxDescribed = 16;
  const std::shared_ptr<mvcc::Store> store = store_.GetReadable();
  if (store == nullptr) return;
  std::vector<kvorumpb::PrefixQuotaUse> uses(quotas_.size());
  for (size_t at = 0; at < quotas_.size(); ++at) {
    uses[at].set_prefix(quotas_[at].prefix);
    uses[at].set_used_bytes(store->live_bytes().bytes(at));
    uses[at].set_limit_bytes(quotas_[at].bytes);
  }
  std::ranges::stable_sort(uses, std::greater(), [](const kvorumpb::PrefixQuotaUse& use) {
    return static_cast<double>(use.used_bytes()) /
           static_cast<double>(std::max<int64_t>(use.limit_bytes(), 1));
  });
  uses.resize(std::min(uses.size(), kMaxDescribed));
  for (kvorumpb::PrefixQuotaUse& use : uses) *response->add_prefix_quotas() = std::move(use);
}

void PrefixQuotas::CollectMetrics(metrics::Samples* samples) const {
  const std::shared_ptr<mvcc::Store> store = store_.GetReadable();
  for (size_t at = 0; at < quotas_.size(); ++at) {
    const metrics::Labels labels = {{"prefix", quotas_[at].prefix}};
    samples->AddGauge("kvorum_prefix_quota_limit_bytes",
                      "The limit that --prefix-quota sets for the prefix.",
                      static_cast<double>(quotas_[at].bytes), labels);
    samples->AddCounter("kvorum_prefix_quota_rejected_total",
                        "Total number of writes that this member rejected because of the quota.",
                        static_cast<double>(rejected_[at].load(std::memory_order_relaxed)), labels);
    if (store == nullptr) continue;
    samples->AddGauge("kvorum_prefix_quota_used_bytes",
                      "The size of the live keys under the prefix, without their history.",
                      static_cast<double>(store->live_bytes().bytes(at)), labels);
  }
}

}  // namespace kvorum::prefix_quota
