#pragma once
// etcdserverpb.Lease. Follows etcd server/etcdserver/api/v3rpc/lease.go and the lease part of
// server/etcdserver/v3_server.go.

#include <span>

#include "api/rpc/service.h"
#include "server/auth/permissions.h"

namespace kvorum::api {

class LeaseService final : public Service {
 public:
  explicit LeaseService(const ServiceContext& context);

 private:
  // Authenticates the caller, then awaits `check` with the caller's server::Permissions.
  template <typename Call, typename Check>
  Task<server::Error> Admit(Call& call, const Check& check);
  // Checks that the caller may read the keys of all `leases`.
  Task<server::Error> AdmitRead(UnaryCall& call, std::span<const LeaseId> leases);
  // Checks that the caller may write the keys of `lease`.
  Task<server::Error> AdmitRenewal(StreamCall& call, LeaseId lease);

  Task<Reply> Grant(UnaryCall& call);
  Task<Reply> Revoke(UnaryCall& call);
  Task<Reply> TimeToLive(UnaryCall& call);
  Task<Reply> Leases(UnaryCall& call);
  Task<grpc::Status> KeepAlive(StreamCall& call);
};

}  // namespace kvorum::api
