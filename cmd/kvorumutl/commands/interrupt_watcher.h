#pragma once
// InterruptWatcher turns SIGINT, SIGTERM and SIGHUP into a cancellation, so that a command can
// remove its temporary files. Repeating the signal kills the process. A signal that was ignored at
// startup, as under nohup, stays ignored.

#include <signal.h>

#include <array>
#include <functional>
#include <thread>

namespace kvorum::utl {

// An interrupted command exits with this code plus the number of the signal.
inline constexpr int kExitSignalBase = 128;

// Only one may exist at a time.
class InterruptWatcher {
 public:
  // Calls `on_interrupt` on another thread after the first signal.
  explicit InterruptWatcher(std::function<void()> on_interrupt);
  ~InterruptWatcher();
  InterruptWatcher(const InterruptWatcher&) = delete;
  InterruptWatcher& operator=(const InterruptWatcher&) = delete;

  // Returns the signal that the current or last watcher has received, or 0.
  static int received();

 private:
  static constexpr std::array<int, 3> kSignals = {SIGINT, SIGTERM, SIGHUP};

  std::array<struct sigaction, kSignals.size()> previous_ = {};
  std::thread thread_;
};

}  // namespace kvorum::utl
