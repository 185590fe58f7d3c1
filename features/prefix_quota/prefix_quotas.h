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
#include "proto/raft_internal.pb.h"
#include "server/config.h"
#include "server/errors.h"
#include "server/store_slot.h"

namespace kvorum::prefix_quota {

// Returns true if PrefixQuotas::Check may visit a whole range of keys for `txn`.
bool HasRangeDelete(const etcdserverpb::TxnRequest& txn);

class PrefixQuotas {
 public:
  // The stores in `store` must count the prefixes of `quotas`. Both arguments must outlive this.
  PrefixQuotas(const std::vector<server::PrefixQuota>& quotas, const server::StoreSlot& store);

  // Returns true if `request` fits even if each of its puts creates a key. It does not read the
  // index, so an event loop may call it.
  bool SurelyFits(const etcdserverpb::InternalRaftRequest& request) const;
  // Returns kOk, kRebuilding, or kPrefixQuota. In the last case, it counts the rejection and sets
  // `*detail` to a text that names the prefix. REQUIRES: `request` is validated.
  server::Error Check(const etcdserverpb::InternalRaftRequest& request, std::string* detail);

  struct Use {
    std::string prefix;
    int64_t used_bytes = 0;
    int64_t limit_bytes = 0;
  };
  // Returns the use of each quota, or nothing while a snapshot replaces the store.
  std::vector<Use> Uses() const;
  void CollectMetrics(metrics::Samples* samples) const;

 private:
  const std::vector<server::PrefixQuota>& quotas_;
  const server::StoreSlot& store_;
  std::vector<std::atomic<int64_t>> rejected_;  // One counter for each quota.
};

}  // namespace kvorum::prefix_quota
