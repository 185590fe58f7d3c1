#pragma once
// Runs a function on several threads at once.

#include <absl/synchronization/notification.h>

#include <cstddef>
#include <functional>
#include <thread>
#include <vector>

namespace kvorum {

// Calls `work(0)` to `work(count - 1)`, each on a new thread, and waits for them. No call begins
// before all threads exist.
inline void RunThreads(size_t count, const std::function<void(size_t)>& work) {
  absl::Notification start;
  std::vector<std::thread> threads;
  for (size_t i = 0; i < count; ++i) {
    threads.emplace_back([&start, &work, i] {
      start.WaitForNotification();
      work(i);
    });
  }
  start.Notify();
  for (std::thread& thread : threads) thread.join();
}

}  // namespace kvorum
