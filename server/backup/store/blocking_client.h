#pragma once
// BlockingClient gives http::Client a blocking interface with a total timeout and cancellation. It
// has its own event loop thread. Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <memory>
#include <thread>

#include "base/clock.h"
#include "base/status.h"
#include "base/threads/cond_var.h"
#include "server/http/client.h"

namespace kvorum::server::backup {

class BlockingClient {
 public:
  // Returns ResourceExhausted if no thread or file descriptor is available.
  static StatusOr<std::unique_ptr<BlockingClient>> New(Url url, http::Client::Options options);
  ~BlockingClient();

  // Sends a request and waits for the response. Cancel does not affect a cleanup request, which
  // should therefore have a short timeout.
  StatusOr<http::Reply> Send(http::Client::Call call, Duration timeout, bool is_cleanup);
  // Waits for `delay`, which may be zero. Returns Cancelled as soon as Cancel has been called.
  Status Pause(Duration delay);
  void Cancel();

 private:
  BlockingClient(Url url, std::shared_ptr<http::IoLoop> loop, http::Client::Options options);

  const Url url_;
  const std::shared_ptr<http::IoLoop> loop_;
  http::Client client_;  // Used only on the loop's thread while it runs.
  std::thread thread_;
  absl::Mutex mutex_;
  CondVar changed_;
  Status cancelled_ ABSL_GUARDED_BY(mutex_);  // OK until Cancel.
};

}  // namespace kvorum::server::backup
