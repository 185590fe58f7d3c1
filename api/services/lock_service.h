#pragma once
// LockService implements v3lockpb.Lock. Lock responds when the caller's key is the oldest under the
// lock's name (waiter_queue.h), and Unlock deletes the key. A caller that disconnects while waiting
// leaves the queue. Follows etcd server/etcdserver/api/v3lock/lock.go.

#include "api/rpc/service.h"
#include "api/services/waiter_queue_state.h"

namespace kvorum::api {

class LockService final : public Service {
 public:
  // `state` must outlive this object.
  explicit LockService(WaiterQueueState* state);

 private:
  Task<grpc::Status> Lock(StreamCall& call);
  Task<grpc::Status> Unlock(StreamCall& call);

  WaiterQueueState& state_;
};

}  // namespace kvorum::api
