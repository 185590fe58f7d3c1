#pragma once
// The backend space quota: the cost of a request, the check against the quota, and the applier that
// reports a violation. Follows etcd server/storage/quota.go and server/etcdserver/apply/quota.go.

#include <cstdint>

#include "proto/raft_internal.pb.h"
#include "server/apply/applier.h"
#include "server/state/store_slot.h"

namespace kvorum::server {

// Returns the number of bytes that a request may add to the store. Only puts, lease grants and txns
// have a cost; a txn costs as much as its more expensive branch.
int64_t SpaceCost(const etcdserverpb::InternalRaftRequest& request, RequestKind kind);

// As in etcd, a larger quota works but logs a warning.
inline constexpr int64_t kMaxQuotaBytes = int64_t{8} << 30;
// Reports the effective quota in the server log. `quota_bytes` is the configured value.
void LogQuota(int64_t quota_bytes);

class Quota {
 public:
  // `quota_bytes` is the configured value: 0 selects the default, and a negative value is
  // unlimited. `store` must outlive this.
  Quota(int64_t quota_bytes, const StoreSlot& store);
  // Returns true if the store stays within the quota after `request`. Thread-safe.
  bool Fits(const etcdserverpb::InternalRaftRequest& request, RequestKind kind) const;
  // Returns the effective quota, which is unlimited if negative.
  int64_t bytes() const { return quota_bytes_; }

 private:
  const int64_t quota_bytes_;
  const StoreSlot& store_;
};

// Applies a request even if it exceeds the quota, because other members may have different quotas
// and must reach the same state. The caller then receives kNoSpace, and the NOSPACE alarm is
// raised. A Kubernetes compaction claim keeps its result, without which no compaction follows.
class QuotaApplier : public Applier {
 public:
  QuotaApplier(Applier& next, const Quota& quota) : next_(next), quota_(quota) {}
  ApplyResult Apply(const etcdserverpb::InternalRaftRequest& request,
                    const ApplyContext& context) override;

 private:
  Applier& next_;
  const Quota& quota_;
};

}  // namespace kvorum::server
