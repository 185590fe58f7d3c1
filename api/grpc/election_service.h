#pragma once
// v3electionpb.Election: the contender whose key is the first below the election's name leads, and
// the key's value is what it proclaims (contest.h). Follows etcd
// server/etcdserver/api/v3election/election.go.

#include "api/grpc/contest_state.h"
#include "api/grpc/service.h"

namespace kvorum::api {

class ElectionService final : public Service {
 public:
  // `state` must outlive this object.
  explicit ElectionService(ContestState* state);

 private:
  Task<grpc::Status> Campaign(StreamCall& call);
  Task<grpc::Status> Proclaim(StreamCall& call);
  Task<grpc::Status> Leader(StreamCall& call);
  Task<grpc::Status> Observe(StreamCall& call);
  Task<grpc::Status> Resign(StreamCall& call);

  ContestState& state_;
};

}  // namespace kvorum::api
