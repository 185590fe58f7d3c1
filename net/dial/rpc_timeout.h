#pragma once
// Timeouts for outgoing RPCs that do not depend on the wall clock.
//
// gRPC keeps deadlines on the monotonic clock, but its timer threads sleep in Abseil's timed waits,
// which stall when the system clock is set back (see base/threads/cond_var.h). RpcTimeout therefore
// sets the deadline, and also cancels the RPC from its own thread if gRPC misses that deadline.

#include <grpc/support/time.h>
#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "base/clock.h"
#include "base/start_thread.h"
#include "base/threads/notification.h"

namespace kvorum::dial {

// Returns the time `timeout` from now on gRPC's monotonic clock.
inline gpr_timespec GrpcDeadlineAfter(Duration timeout) {
  return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                      gpr_time_from_nanos(timeout.count(), GPR_TIMESPAN));
}

// Create it before the RPC starts and keep it until the RPC has finished.
class RpcTimeout {
 public:
  // `channel` and `context` must outlive this object.
  RpcTimeout(grpc::Channel* channel, grpc::ClientContext* context, Duration timeout) {
    context->set_deadline(GrpcDeadlineAfter(timeout));
    const Duration limit = std::min(timeout, kLongestWait) + kGracePeriod;
    StatusOr<std::thread> thread = StartThread("rpc-timeout", [this, channel, context, limit] {
      if (finished_.WaitFor(limit)) return;
      context->TryCancel();
      // The timer that reconnects the channel has stalled as well.
      grpc::experimental::ChannelResetConnectionBackoff(channel);
    });
    if (thread.ok()) thread_ = *std::move(thread);  // Otherwise only gRPC's deadline applies.
  }
  ~RpcTimeout() {
    finished_.Notify();
    if (thread_.joinable()) thread_.join();
  }

 private:
  // Lets gRPC's own timer fire first, so that the usual status is DEADLINE_EXCEEDED.
  static constexpr Duration kGracePeriod = std::chrono::seconds(1);

  Notification finished_;
  std::thread thread_;
};

}  // namespace kvorum::dial
