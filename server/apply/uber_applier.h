#pragma once
// UberApplier assembles BackendApplier and its decorators in the order given in applier.h. Follows
// etcd server/etcdserver/apply/uber_apply.go.

#include "server/apply/alarm_applier.h"
#include "server/apply/auth_applier.h"
#include "server/apply/backend_applier.h"
#include "server/apply/quota.h"
#include "server/state/replicated_state.h"

namespace kvorum::server {

class UberApplier final : public Applier {
 public:
  // `state` must outlive this. See Quota for `quota_bytes` and AuthApplier for the callback.
  UberApplier(ReplicatedState& state, int64_t quota_bytes,
              std::function<void()> on_etcd_difference = {})
      : quota_(quota_bytes, state.store()),
        backend_(state.store(), state.lessor(), state.alarms()),
        quota_applier_(backend_, quota_),
        auth_(quota_applier_, state.auth(), state.lessor(), state.store(),
              std::move(on_etcd_difference)),
        alarm_(auth_, state.alarms()) {}

  ApplyResult Apply(const etcdserverpb::InternalRaftRequest& request,
                    const ApplyContext& context) override {
    return alarm_.Apply(request, context);
  }

  // Returns this member's quota, which is also checked before a write is proposed.
  const Quota& quota() const { return quota_; }

 private:
  const Quota quota_;
  BackendApplier backend_;
  QuotaApplier quota_applier_;
  AuthApplier auth_;
  AlarmApplier alarm_;
};

}  // namespace kvorum::server
