#pragma once
// ActivityService implements kvorumpb.Activity, which etcd does not have. A sample lasts exactly as
// long as its RPC, so an observer that disconnects leaves no state and no cost behind.

#include <deque>

#include "api/rpc/registry.h"
#include "features/activity/monitor.h"

namespace kvorum::activity {

class ActivityService final : public api::Service {
 public:
  // `loops` has the RPCs of all event loops. It and `monitor` must outlive this object.
  ActivityService(const api::ServiceContext& context, std::deque<api::ServiceLoop>* loops,
                  Monitor* monitor);

 private:
  api::Task<grpc::Status> Sample(api::StreamCall& call);

  std::deque<api::ServiceLoop>& loops_;
  Monitor& monitor_;
};

// Adds the service and the recorder that feeds it.
void Register(api::Registry& registry);

}  // namespace kvorum::activity
