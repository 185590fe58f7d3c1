#pragma once
// StopSignals: handles SIGINT and SIGTERM as etcd does. Until the member is ready, they terminate
// the process immediately, as if there were no handler. After that, the first signal starts a
// graceful shutdown, and the process then terminates with that same signal so that its parent sees
// the cause.

#include <atomic>
#include <csignal>
#include <thread>

namespace kvorum {

class StopSignals {
 public:
  // Blocks both signals in the calling thread and in all threads that it starts later, so construct
  // it in main before starting any thread. Also ignores SIGUSR1, SIGUSR2 and SIGPIPE.
  StopSignals();
  ~StopSignals();
  StopSignals(const StopSignals&) = delete;
  StopSignals& operator=(const StopSignals&) = delete;

  // After this call, a signal is delivered to Wait() instead of terminating the process.
  void SetReady() { ready_.store(true); }
  // Blocks until a signal arrives, and returns its number.
  int Wait();
  // Makes Wait() return 0. Used when the process stops for a reason other than a signal.
  void Release();

  // Returns true if a SIGINT has arrived since Wait() returned a signal, or since the last call.
  static bool TakeInterrupt();

  // Terminates the process with the default action of `signal`. PID 1 is immune to default actions,
  // so it exits with code 0 instead.
  [[noreturn]] static void EndBy(int signal);

 private:
  void Watch();

  std::atomic<bool> ready_{false};
  std::atomic<bool> released_{false};
  std::atomic<int> received_{0};
  std::thread watcher_;
};

}  // namespace kvorum
