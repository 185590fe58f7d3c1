#pragma once
// ElectionService implements v3electionpb.Election. The contender with the oldest key under the
// election's name is the leader, and that key's value is the proclaimed value (waiter_queue.h).
// Follows etcd server/etcdserver/api/v3election/election.go.

#include "api/rpc/service.h"
#include "api/services/waiter_queue_state.h"

namespace kvorum::api {

class ElectionService final : public Service {
 public:
  // `state` must outlive this object.
  explicit ElectionService(WaiterQueueState* state);

 private:
  Task<grpc::Status> Campaign(StreamCall& call);
  Task<grpc::Status> Proclaim(StreamCall& call);
  Task<grpc::Status> Leader(StreamCall& call);
  Task<grpc::Status> Observe(StreamCall& call);
  Task<grpc::Status> Resign(StreamCall& call);

  WaiterQueueState& state_;
};

}  // namespace kvorum::api
