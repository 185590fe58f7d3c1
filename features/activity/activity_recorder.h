#pragma once
// ActivityRecorder counts the completed operations of RPCs in the running activity samples
// (features/activity/monitor.h). Handlers call it only if IsSampled(call). Thread-safe.

#include <cstdint>
#include <span>
#include <string_view>

#include "api/rpc/authenticator.h"
#include "api/rpc/call.h"
#include "features/activity/monitor.h"
#include "server/server.h"

namespace kvorum::activity {

class ActivityRecorder {
 public:
  // `authenticator` must outlive this object.
  explicit ActivityRecorder(const api::Authenticator* authenticator)
      : authenticator_(*authenticator) {}

  activity::Monitor& monitor() { return monitor_; }

  void Record(const api::CallContext& context, std::span<const activity::Access> accesses);
  // `reads` is 0 for the further chunks of a streamed response.
  void RecordRead(const api::CallContext& context, std::string_view key, int64_t reads,
                  size_t bytes);
  // These count an applied Put, DeleteRange or Txn, and ignore other proposals. The second one
  // decodes the RPC's request again, so that writes need not keep their keys in case a sample
  // starts.
  void RecordWrite(const api::CallContext& context,
                   const etcdserverpb::InternalRaftRequest& request,
                   const server::ApplyResponse& response);
  void RecordWrite(const api::UnaryCall& call, const server::ApplyResponse& response);

 private:
  activity::Monitor monitor_;
  const api::Authenticator& authenticator_;
};

// Returns true if an activity sample is running. `Call` is a UnaryCall or a StreamCall.
template <typename Call>
bool IsSampled(const Call& call) {
  return call.recorder != nullptr && call.recorder->monitor().sampling();
}

}  // namespace kvorum::activity
