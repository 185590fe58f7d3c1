#pragma once
// WaitingPort serves the client and metrics URLs while --auto-join waits, which may last for a long
// time. /livez succeeds, so that a supervisor does not restart the member, and /metrics works. All
// other requests fail with 503 and the reason.

#include <absl/synchronization/mutex.h>

#include <memory>
#include <string>

#include "api/api.h"

namespace kvorum::join {

class WaitingPort {
 public:
  // Serves until its destruction. If a URL cannot be bound, it logs the error and serves nothing.
  WaitingPort(const server::Config& config, std::string reason);

  void SetReason(std::string reason);

 private:
  absl::Mutex mutex_;
  std::string reason_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<api::FrontEnd> front_end_;
};

}  // namespace kvorum::join
