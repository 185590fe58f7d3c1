#pragma once
// ActivityService implements kvorumpb.Activity, which etcd does not have. A sample lasts exactly as
// long as its RPC, so an observer that disconnects leaves no state and no cost behind.

#include <deque>

#include "api/rpc/service.h"

namespace kvorum::activity {

class ActivityService final : public api::Service {
 public:
  // `loops` has the RPCs of all event loops, and must outlive this object.
  ActivityService(const api::ServiceContext& context, std::deque<api::ServiceLoop>* loops);

 private:
  api::Task<grpc::Status> Sample(api::StreamCall& call);

  std::deque<api::ServiceLoop>& loops_;
};

}  // namespace kvorum::activity
