#pragma once
// etcdserverpb.Maintenance: Alarm, Status, HashKV, Hash, Defragment, MoveLeader, Downgrade and
// Snapshot. Follows etcd server/etcdserver/api/v3rpc/maintenance.go.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <string>

#include "api/rpc/service.h"

namespace kvorum::api {

// Maximum number of concurrent Snapshot RPCs. Each pins disk space and about 1 MiB of memory.
// Further ones fail with "too many requests".
inline constexpr int kMaxSnapshots = 32;

class MaintenanceService final : public Service {
 public:
  // With the StopGRPCServiceOnDefrag gate, calls `set_serving(false)` during defragmentation.
  MaintenanceService(const ServiceContext& context, std::function<void(bool)> set_serving);

 private:
  Task<Reply> Alarm(UnaryCall& call);
  Task<Reply> Status(UnaryCall& call);
  Task<Reply> HashKv(UnaryCall& call);
  Task<Reply> Hash(UnaryCall& call);
  Task<Reply> Defragment(UnaryCall& call);
  Task<Reply> MoveLeader(UnaryCall& call);
  Task<Reply> Downgrade(UnaryCall& call);
  Task<grpc::Status> Snapshot(StreamCall& call);
  Task<server::Error> WaitDefragmented(UnaryCall& call);
  Task<grpc::Status> BeginDowngrade(UnaryCall& call, const etcdserverpb::DowngradeRequest& request);
  Task<server::Error> EndDowngrade(UnaryCall& call);
  Task<server::Error> ProposeDowngrade(UnaryCall& call, const std::string& target);

  void DefragmentStarted();
  void DefragmentEnded();

  const std::function<void(bool)> set_serving_;
  absl::Mutex mutex_;                              // Also orders the calls of `set_serving_`.
  int defragmenting_ ABSL_GUARDED_BY(mutex_) = 0;  // Number of running Defragment RPCs.
  int snapshots_ ABSL_GUARDED_BY(mutex_) = 0;      // Number of running Snapshot RPCs.
};

}  // namespace kvorum::api
