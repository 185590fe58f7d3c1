#pragma once
// PrefixQuotas enforces --prefix-quota and --prefix-quota-each. It compares a write with this
// member's applied state before the write is proposed, so it never affects how an entry is applied.
//
// A write exceeds a quota if it creates a key or lengthens a value under the prefix, and the live
// bytes of the prefix would be above the limit afterwards. A txn exceeds a quota if any of its
// branches does, because the branch is chosen only when the txn is applied. The children of
// --prefix-quota-each also have a DeletionReserve, even if an exact quota replaces their limit.
//
// Thread-safe.

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/metrics/metrics.h"
#include "features/prefix_quota/deletion_reserve.h"
#include "features/prefix_quota/full_children.h"
#include "features/prefix_quota/options.h"
#include "proto/raft_internal.pb.h"
#include "server/errors.h"
#include "server/extension/extension.h"
#include "server/state/store_slot.h"

namespace kvorum::prefix_quota {

// Returns true if PrefixQuotas::Check may visit a whole range of keys for `txn`.
bool HasRangeDelete(const etcdserverpb::TxnRequest& txn);

class PrefixQuotas final : public server::Extension {
 public:
  // The stores in `store` must count the exact quotas' prefixes. Both arguments must outlive this.
  PrefixQuotas(const Options& options, const server::StoreSlot& store);

  // Returns true if `request` fits even if each of its puts creates a key. It makes at most a few
  // lookups in the index, so an event loop may call it.
  bool SurelyFits(const etcdserverpb::InternalRaftRequest& request) const;
  // Returns kOk, kRebuilding, or kRefused. In the last case, it counts the rejection and sets
  // `*detail` to a text that names the prefix. REQUIRES: `request` is validated.
  server::Error Check(const etcdserverpb::InternalRaftRequest& request, std::string* detail);
  // Continues the search for full children, and updates their reserves. Returns the time until the
  // next call. Only one thread may call it.
  Duration Survey();

  void CollectMetrics(metrics::Samples* samples) const override;
  // Reports the fullest quotas, or none while a snapshot replaces the store.
  void Describe(kvorumpb::DescribeResponse* response) const override;

 private:
  bool IsChild(std::string_view prefix) const;

  const Options& options_;
  const server::StoreSlot& store_;
  std::vector<std::atomic<int64_t>> rejected_;  // For each quota of `exact`, and then of `each`.
  mutable FullChildren full_children_;
  std::shared_ptr<const FullChildren::State> surveyed_;  // Only Survey uses it.
  DeletionReserve reserve_;
};

}  // namespace kvorum::prefix_quota
