#pragma once
// IoLoop is a single-threaded event loop for the sockets and timers of this folder. It hides Asio
// from its users.
//
// Everything that can keep the loop busy is tracked as a Closable, and Finish closes all of them.
// The loop therefore always drains completely: no callback is lost, and none runs after Run
// returns.
//
// It is separate from api::EventLoop, whose time slices, batched wakeups and second epoll set pay
// off for thousands of clients, but would only delay the messages of a few peers.
//
// Threads: Post, Finish and IoThread::Stop may be called on any thread, and everything else only on
// the loop's thread.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/clock.h"
#include "base/status.h"

namespace boost::asio {
class io_context;
}

namespace kvorum::http {

class Closable {
 public:
  virtual ~Closable() = default;
  // Cancels pending operations, whose callbacks then run soon. Idempotent.
  virtual void Close() = 0;
};

class IoLoop : public std::enable_shared_from_this<IoLoop> {
 public:
  // Returns ResourceExhausted if no file descriptors are available.
  static StatusOr<std::shared_ptr<IoLoop>> New();
  ~IoLoop();
  IoLoop(const IoLoop&) = delete;
  IoLoop& operator=(const IoLoop&) = delete;

  // Runs the loop until Finish has been called and all callbacks have run. Call it only once.
  void Run();
  // Queues `work` for the loop's thread. Returns false, and drops it, if the loop has stopped.
  bool Post(std::function<void()> work);
  // Like Post, but waits until `work` has run. Must not be called on the loop's thread.
  bool PostAndWait(const std::function<void()>& work);
  // Closes all tracked objects. Objects tracked later are closed immediately.
  void Finish();
  bool finishing() const { return finishing_.load(std::memory_order_relaxed); }

  void Track(std::weak_ptr<Closable> closable);
  boost::asio::io_context& context() { return *context_; }

 private:
  IoLoop();

  // Wakes the loop's thread through an eventfd. With asio::post, the woken thread contends for
  // locks that the poster still holds, which cost three extra context switches per message sent.
  class WakeupFd;
  static constexpr size_t kFirstSweep = 64;

  // Runs the posted work. Returns false if there was none.
  bool RunPosted();
  void Wake();

  const std::unique_ptr<boost::asio::io_context> context_;
  const std::unique_ptr<WakeupFd> wakeup_fd_;
  std::vector<std::weak_ptr<Closable>> tracked_;  // May contain expired pointers.
  size_t sweep_at_ = kFirstSweep;
  std::atomic<bool> finishing_ = false;
  absl::Mutex mutex_;
  std::vector<std::function<void()>> posted_ ABSL_GUARDED_BY(mutex_);  // Work that has not started.
  bool wakeup_pending_ ABSL_GUARDED_BY(mutex_) = false;  // A wakeup for `posted_` is pending.
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;           // If set, Post fails.
};

// An IoLoop that runs on its own thread.
class IoThread {
 public:
  // `name` may have at most 15 characters. Aborts if no file descriptor is available, so use it
  // only during startup.
  explicit IoThread(const std::string& name);
  ~IoThread();  // Calls Stop().

  IoLoop& loop() { return *loop_; }
  const std::shared_ptr<IoLoop>& shared_loop() { return loop_; }
  // Finishes the loop and joins the thread.
  void Stop();

 private:
  const std::shared_ptr<IoLoop> loop_;
  std::thread thread_;
};

// A one-shot timer. The callback never runs after Cancel or after the timer is destroyed. Use it
// only on the loop's thread.
class Timer {
 public:
  explicit Timer(IoLoop* loop);
  ~Timer();
  Timer(const Timer&) = delete;
  Timer& operator=(const Timer&) = delete;

  // Runs `work` after `delay`, replacing any pending callback. Does nothing once the loop is
  // finishing.
  void After(Duration delay, std::function<void()> work);
  void Cancel();

 private:
  class Shot;

  IoLoop* const loop_;
  std::shared_ptr<Shot> shot_;
};

}  // namespace kvorum::http
