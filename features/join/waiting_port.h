#pragma once
// WaitingPort serves the client and metrics URLs while --auto-join waits, which may last for a long
// time. /livez succeeds, so that a supervisor does not restart the member, and /metrics works. All
// other requests fail with 503 and the reason. It speaks only HTTP/1.1.

#include <memory>
#include <string>

#include "server/config.h"

namespace kvorum::join {

class WaitingPort {
 public:
  // Starts serving on a thread of its own. A URL that cannot be bound is skipped.
  WaitingPort(const server::Config& config, std::string reason);
  ~WaitingPort();  // Closes the ports.

  void SetReason(std::string reason);

 private:
  struct Impl;
  const std::unique_ptr<Impl> impl_;
};

}  // namespace kvorum::join
