#pragma once
// etcdserverpb.Lease. Follows etcd server/etcdserver/api/v3rpc/lease.go and the lease part of
// server/etcdserver/v3_server.go.

#include <atomic>

#include "api/rpc/service.h"
#include "api/services/keep_alive_pipeline.h"
#include "api/services/lease_access.h"

namespace kvorum::api {

class LeaseService final : public Service {
 public:
  explicit LeaseService(const ServiceContext& context);

 private:
  Task<Reply> Grant(UnaryCall& call);
  Task<Reply> Revoke(UnaryCall& call);
  Task<Reply> TimeToLive(UnaryCall& call);
  Task<Reply> Leases(UnaryCall& call);
  Task<grpc::Status> KeepAlive(StreamCall& call);
  Task<grpc::Status> ReadKeepAlives(StreamCall& call, KeepAlivePipeline& pipeline);

  LeaseAccess access_;
  std::atomic<int> renewals_ahead_ = 0;  // See KeepAlivePipeline::kMaxAhead.
};

}  // namespace kvorum::api
