#pragma once
// PrefixQuotas enforces --prefix-quota. It compares a write with this member's applied state before
// the write is proposed, so it never affects how an entry is applied.
//
// A write exceeds a quota if it creates a key or lengthens a value under the prefix, and the live
// bytes of the prefix would be above the limit afterwards. A txn exceeds a quota if any of its
// branches does, because the branch is chosen only when the txn is applied.
//
// Thread-safe.

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "base/metrics/metrics.h"
#include "features/prefix_quota/options.h"
#include "proto/raft_internal.pb.h"
#include "server/errors.h"
#include "server/extension/extension.h"
#include "server/store_slot.h"

namespace kvorum::prefix_quota {

// Returns true if PrefixQuotas::Check may visit a whole range of keys for `txn`.
bool HasRangeDelete(const etcdserverpb::TxnRequest& txn);

class PrefixQuotas final : public server::Extension {
 public:
  // The stores in `store` must count the prefixes of `quotas`. Both arguments must outlive this.
  PrefixQuotas(const Quotas& quotas, const server::StoreSlot& store);

  // Returns true if `request` fits even if each of its puts creates a key. It does not read the
  // index, so an event loop may call it.
  bool SurelyFits(const etcdserverpb::InternalRaftRequest& request) const;
  // Returns kOk, kRebuilding, or kRefused. In the last case, it counts the rejection and sets
  // `*detail` to a text that names the prefix. REQUIRES: `request` is validated.
  server::Error Check(const etcdserverpb::InternalRaftRequest& request, std::string* detail);

  void CollectMetrics(metrics::Samples* samples) const override;
  // Reports the fullest quotas, or none while a snapshot replaces the store.
  void Describe(kvorumpb::DescribeResponse* response) const override;

 private:
  const Quotas& quotas_;
  const server::StoreSlot& store_;
  std::vector<std::atomic<int64_t>> rejected_;  // One counter for each quota.
};

}  // namespace kvorum::prefix_quota
