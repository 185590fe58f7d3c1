#pragma once
// ClientEvictor closes gRPC connections that hold scarce memory without making progress.
//
// A connection is evicted if it has stalled for the stall timeout, and it holds a part of a budget
// that is exhausted or the process is at its memory limit. A connection that has only exhausted its
// own share is evicted after kStallTimeoutsAtShare timeouts. Any progress restarts the timeout.
//
// Threads: each event loop has an evictor for its own connections. Start and Stop may be called on
// any thread.

#include <absl/container/flat_hash_map.h>

#include <memory>
#include <unordered_map>

#include "api/async/event_loop.h"
#include "api/async/task.h"
#include "api/rpc/admission.h"
#include "api/transport/grpc_connection.h"
#include "api/transport/stall_detector.h"
#include "api/wire/message_budget.h"

namespace kvorum::api {

class ClientEvictor {
 public:
  using Connections = std::unordered_map<GrpcConnection*, std::shared_ptr<GrpcConnection>>;

  // Everything pointed to must stay valid until the event loop has finished.
  struct Options {
    EventLoop* loop = nullptr;
    const Connections* connections = nullptr;
    AdmissionBudgets* budgets = nullptr;
    const MessageBudget* requests = nullptr;
    const MessageBudget* calls = nullptr;
    Duration stall_timeout{};
  };

  explicit ClientEvictor(const Options& options) : options_(options) {}

  // Keeps the event loop running until Stop.
  Detached Start();
  Detached Stop();

 private:
  void Check();

  const Options options_;
  Timer timer_;
  bool stopped_ = false;
  // Has an entry for each connection that the last check sampled.
  absl::flat_hash_map<GrpcConnection*, StallDetector> detectors_;
};

}  // namespace kvorum::api
