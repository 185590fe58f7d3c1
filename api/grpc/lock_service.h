#pragma once
// v3lockpb.Lock: Lock answers when the caller's key is the first below the lock's name (contest.h),
// Unlock deletes it. A caller that goes away while it waits leaves the line. Follows etcd
// server/etcdserver/api/v3lock/lock.go.

#include "api/grpc/contest_state.h"
#include "api/grpc/service.h"

namespace kvorum::api {

class LockService final : public Service {
 public:
  // `state` must outlive this object.
  explicit LockService(ContestState* state);

 private:
  Task<grpc::Status> Lock(StreamCall& call);
  Task<grpc::Status> Unlock(StreamCall& call);

  ContestState& state_;
};

}  // namespace kvorum::api
