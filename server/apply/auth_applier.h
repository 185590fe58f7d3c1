#pragma once
// AuthApplier applies logins and changes of users and roles, and enforces RBAC for other requests.
// Members propose client requests without checking permissions first. Every member makes the same
// decision here, from the user name and auth revision in the request's header.
//
// Follows etcd server/etcdserver/apply/auth.go.

#include <functional>
#include <utility>

#include "server/apply/applier.h"
#include "server/auth/auth_store.h"
#include "server/auth/permissions.h"
#include "server/lease/lessor.h"
#include "server/state/store_slot.h"

namespace kvorum::server {

// Returns the result of the permission check for a request that changes keys, and otherwise kOk.
Error CheckPermissions(const etcdserverpb::InternalRaftRequest& request, RequestKind kind,
                       const Permissions& user);

class AuthApplier : public Applier {
 public:
  // All must outlive this. `on_etcd_difference` runs after an entry that etcd applies differently.
  AuthApplier(Applier& next, AuthStore& auth, const Lessor& lessor, StoreSlot& store,
              std::function<void()> on_etcd_difference = {})
      : next_(next),
        auth_(auth),
        lessor_(lessor),
        store_(store),
        on_etcd_difference_(std::move(on_etcd_difference)) {}
  ApplyResult Apply(const etcdserverpb::InternalRaftRequest& request,
                    const ApplyContext& context) override;

 private:
  ApplyResult CheckAndApply(const etcdserverpb::InternalRaftRequest& request,
                            const ApplyContext& context);
  ApplyResult LogIn(const etcdserverpb::InternalAuthenticateRequest& request, Index index);

  Applier& next_;
  AuthStore& auth_;
  const Lessor& lessor_;
  StoreSlot& store_;
  const std::function<void()> on_etcd_difference_;
};

}  // namespace kvorum::server
