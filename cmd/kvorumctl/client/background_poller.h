#pragma once
// gRPC performs I/O only while a thread waits for an RPC. While a BackgroundPoller exists, idle
// connections also detect a member's exit, and reconnect within a second of its restart.

#include <atomic>
#include <chrono>
#include <thread>

#include "net/dial/channels.h"

namespace kvorum::ctl {

class BackgroundPoller {
 public:
  BackgroundPoller()
      : thread_([this] {
          while (!stopping_) dial::PollConnections(kStopCheckInterval);
        }) {}
  ~BackgroundPoller() {
    stopping_ = true;
    thread_.join();
  }

 private:
  static constexpr Duration kStopCheckInterval = std::chrono::milliseconds(200);

  std::atomic<bool> stopping_ = false;
  std::thread thread_;
};

}  // namespace kvorum::ctl
