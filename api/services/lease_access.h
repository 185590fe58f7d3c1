#pragma once
// LeaseAccess authorizes the RPCs that read or renew leases, which are not Raft proposals. Access
// to a lease follows from its keys (server/auth/permissions.h).
//
// Each check identifies the caller, and passes if authentication is disabled or the lease does not
// exist. Thread-safe.

#include <span>
#include <string>

#include "api/rpc/service.h"

namespace kvorum::api {

class LeaseAccess {
 public:
  explicit LeaseAccess(const ServiceContext& context)
      : server_(*context.server), authenticator_(*context.authenticator) {}

  // Checks that the caller may read the keys of all `leases`. Unless the caller has the root role,
  // this visits every key without yielding, so it must not run on an event loop.
  Task<server::Error> AdmitRead(UnaryCall& call, std::span<const LeaseId> leases);
  // Checks that the caller may write the keys of `lease`, in steps on the call's event loop.
  Task<server::Error> AdmitRenewal(StreamCall& call, LeaseId lease);
  // Checks the keys of a response, because the keys and the permissions may have changed since
  // AdmitRead.
  server::Error MayReadKeysNow(const UnaryCall& call, std::span<const std::string> keys) const;

 private:
  // Authenticates the caller, then awaits `check` with the caller's server::Permissions.
  template <typename Call, typename Check>
  Task<server::Error> Admit(Call& call, const Check& check);

  const server::Server& server_;
  Authenticator& authenticator_;
};

}  // namespace kvorum::api
