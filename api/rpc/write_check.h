#pragma once
// A WriteCheck may refuse a client's write before it is proposed. It uses this member's applied
// state, so it never affects how an entry is applied. Thread-safe.

#include <grpcpp/support/status.h>

#include "api/async/event_loop.h"
#include "api/async/task.h"
#include "proto/raft_internal.pb.h"
#include "server/errors.h"

namespace kvorum::api {

class WriteCheck {
 public:
  virtual ~WriteCheck() = default;

  // Returns true if `request` needs no Check. It runs on an event loop for every write.
  virtual bool SurelyPasses(const etcdserverpb::InternalRaftRequest& request) const = 0;
  // Returns kOk if `request`, whose header names its user, may be proposed. With kRefused, it sets
  // `*refusal` to the status for the client. It may resume on any thread.
  virtual Task<server::Error> Check(EventLoop& loop, TimePoint deadline,
                                    const etcdserverpb::InternalRaftRequest& request,
                                    grpc::Status* refusal) = 0;
};

}  // namespace kvorum::api
