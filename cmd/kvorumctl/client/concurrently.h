#pragma once
// Runs blocking RPCs to several endpoints at the same time.

#include <cstddef>
#include <functional>
#include <thread>
#include <utility>
#include <vector>

#include "base/start_thread.h"

namespace kvorum::ctl {

// Calls `work` with each index below `count` on a thread of its own, and waits for all of them.
inline void RunConcurrently(size_t count, const std::function<void(size_t)>& work) {
  std::vector<std::thread> threads;
  for (size_t i = 0; i < count; ++i) {
    StatusOr<std::thread> thread = StartThread("endpoint", [&work, i] { work(i); });
    if (thread.ok()) {
      threads.push_back(*std::move(thread));
    } else {
      work(i);
    }
  }
  for (std::thread& thread : threads) thread.join();
}

}  // namespace kvorum::ctl
