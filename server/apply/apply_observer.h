#pragma once
// An ApplyObserver sees each request and membership change directly after it was applied or
// rejected, on the apply stage. It must not block or change the replicated state.

#include "proto/raft.pb.h"
#include "server/apply/applier.h"

namespace kvorum::server {

class ApplyObserver {
 public:
  virtual ~ApplyObserver() = default;
  virtual void OnApplied(const etcdserverpb::InternalRaftRequest& request,
                         const ApplyResult& result) = 0;
  virtual void OnApplied(const raftpb::ConfChange& change, Error error) = 0;
};

}  // namespace kvorum::server
