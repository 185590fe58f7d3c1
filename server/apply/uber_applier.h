#pragma once
// UberApplier: the state's applier behind all of its wrappers, in the order that applier.h gives.
// Follows etcd server/etcdserver/apply/uber_apply.go.

#include "server/apply/alarm_applier.h"
#include "server/apply/auth_applier.h"
#include "server/apply/backend_applier.h"
#include "server/apply/quota.h"
#include "server/bootstrap/replicated_state.h"

namespace kvorum::server {

class UberApplier final : public Applier {
 public:
  // `state` must outlive this. `quota_bytes` as in Quota, `on_divergence` as in AuthApplier.
  UberApplier(ReplicatedState& state, int64_t quota_bytes, std::function<void()> on_divergence = {})
      : quota_(quota_bytes, state.store()),
        backend_(state.store(), state.lessor(), state.alarms()),
        quota_applier_(backend_, quota_),
        auth_(quota_applier_, state.auth(), state.lessor(), state.store(),
              std::move(on_divergence)),
        alarm_(auth_, state.alarms()) {}

  ApplyResult Apply(const etcdserverpb::InternalRaftRequest& request,
                    const ApplyContext& context) override {
    return alarm_.Apply(request, context);
  }

  // This member's, for writes that are yet to be logged, too.
  const Quota& quota() const { return quota_; }

 private:
  const Quota quota_;
  BackendApplier backend_;
  QuotaApplier quota_applier_;
  AuthApplier auth_;
  AlarmApplier alarm_;
};

}  // namespace kvorum::server
