#pragma once
// LeaseKeysService implements kvorumpb.Leases, which etcd does not have. It returns the keys of a
// lease in pages that are bounded in number and in bytes, from this member's lessor.
//
// A page is read on the short-read pool, and its cost does not depend on the size of the lease.
// For a user without the root role, the permissions for all keys are first checked on the read
// pool.

#include "api/rpc/service.h"
#include "api/services/lease_access.h"

namespace kvorum::lease_keys {

class LeaseKeysService final : public api::Service {
 public:
  explicit LeaseKeysService(const api::ServiceContext& context);

 private:
  api::Task<api::Reply> Keys(api::UnaryCall& call);
  api::Task<server::Error> Authorize(api::UnaryCall& call, const server::AuthInfo& user,
                                     LeaseId lease);

  api::LeaseAccess access_;
};

}  // namespace kvorum::lease_keys
