#pragma once
// ActivityService implements kvorumpb.Activity, which etcd does not have. A sample lasts exactly as
// long as its RPC, so an observer that disconnects leaves no state and no cost behind.

#include <deque>

#include "api/rpc/service.h"

namespace kvorum::api {

class ActivityService final : public Service {
 public:
  // `loops` has the RPCs of all event loops, and must outlive this object.
  ActivityService(const ServiceContext& context, std::deque<ServiceLoop>* loops);

 private:
  Task<grpc::Status> Sample(StreamCall& call);

  std::deque<ServiceLoop>& loops_;
};

}  // namespace kvorum::api
