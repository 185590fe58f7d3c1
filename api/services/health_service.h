#pragma once
// HealthService implements grpc.health.v1.Health for the server as a whole (service ""); other
// service names are unknown. It reports SERVING, except during defragmentation if the feature gate
// StopGRPCServiceOnDefrag is set. Follows etcd server/etcdserver/api/v3rpc/health.go and grpc-go's
// health/server.go.

#include <unordered_set>

#include "api/rpc/service.h"
#include "proto/health.pb.h"

namespace kvorum::api {

class HealthService final : public Service {
 public:
  using Status = grpc::health::v1::HealthCheckResponse::ServingStatus;

  explicit HealthService(const ServiceContext& context);

  // Sets the status, and notifies all open Watch streams if it changed. Thread-safe.
  void SetServing(bool serving);

 private:
  class Watcher;

  Task<Reply> Check(UnaryCall& call);
  Task<Reply> List(UnaryCall& call);
  Task<grpc::Status> Watch(StreamCall& call);
  Detached NotifyWatchers();
  grpc::health::v1::HealthCheckResponse Response() const;

  EventLoop* const loop_;  // The shared event loop, which runs all Watch streams.
  std::atomic<bool> serving_{true};
  std::unordered_set<Watcher*> watchers_;  // Used only on `loop_`.
};

}  // namespace kvorum::api
