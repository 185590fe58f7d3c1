#pragma once
// CallQueue: one thread, the sockets it reads, the alarms it rings, and the coroutines that go on
// there.
//
// Whatever a coroutine waits for ends as a Tag, completed on the queue's thread, or as a handle to
// resume. Calls that wait for the server (server/waiter.h) go on by one of two ways. Up to
// Options::direct_resumes waiters of a finished batch are resumed on the thread that finished it:
// one put then needs no second wake-up. Larger batches are queued, and the thread is woken once for
// all of them: the finishing thread does not pay for serialising and sending. A queue with
// direct_resumes == 0 runs its coroutines on its own thread only, so those need no locks.
//
// A queue without sockets may have a stand-in (Options::stand_in): while its thread sleeps, the
// coroutines of PostInBatch go on where their WakeupBatch is flushed. Its thread does nothing
// meanwhile, so they still need no locks, and "the queue's thread" below means either.
//
// A queue may have a second thread (Options::second_thread). Then the one that is about to sleep
// stands in for a stage that may block, and the other takes the queue over if anything happens
// meanwhile (poll_turn.h). "The queue's thread" is the one that has the turn.
//
// Consequences for other threads leave in bursts: the stages that it hands work to are woken
// (base/wakeup_batch.h), and answers are written to their sockets (output_batch.h), when it has
// nothing else to do or after so many completions. With a thousand clients a wake-up for
// each of their puts took a tenth of the server's CPU time.
//
// Sockets are watched for changes of their state only (edge-triggered), so that nothing has to be
// said to the kernel while they are read and written.
//
// Life: Start(), then coroutines. Each has a Hold from before its first operation until its end.
// Finish() waits until all of them, all sockets and all alarms are gone.
//
// Threads: all methods are thread-safe, except Start and Finish, which belong to the owner, and
// Watch and Unwatch, which belong to the queue's thread.

#include <absl/base/thread_annotations.h>
#include <absl/container/btree_set.h>
#include <absl/container/flat_hash_map.h>
#include <absl/synchronization/mutex.h>

#include <coroutine>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "api/grpc/poll_turn.h"
#include "api/grpc/waiting.h"
#include "base/clock.h"
#include "base/cond_var.h"
#include "base/wakeup_batch.h"

namespace kvorum::api {

// Something that completes once.
class Tag {
 public:
  // On the queue's thread. `ok`: as the operation says.
  virtual void Complete(bool ok) = 0;

 protected:
  ~Tag() = default;
};

// The outcome of an operation that was given a tag to complete. kPending: the tag will tell.
enum class Progress { kPending, kDone, kFailed };

// co_await Operation([&](Tag* tag) { return stream.Read(&message, tag); }) says whether it
// succeeded. For operations that complete on the thread they are begun on. The function object may
// capture by reference only.
template <typename Start>
class Operation final : public Tag {
 public:
  explicit Operation(Start start) : start_(start) {}
  Operation(const Operation&) = delete;

  bool await_ready() const noexcept { return false; }
  bool await_suspend(std::coroutine_handle<> self) {
    self_ = self;
    const Progress progress = start_(static_cast<Tag*>(this));
    ok_ = progress == Progress::kDone;
    return progress == Progress::kPending;
  }
  bool await_resume() const noexcept { return ok_; }

  void Complete(bool ok) override {
    ok_ = ok;
    self_.resume();
  }

 private:
  Start start_;
  std::coroutine_handle<> self_;
  bool ok_ = false;
};

// A socket whose state has changed.
class Watched {
 public:
  virtual ~Watched() = default;
  // On the queue's thread; `events` as epoll has them. Read until there is nothing, for this is not
  // said twice.
  virtual void OnEvents(uint32_t events) = 0;
};

class Alarm;

class CallQueue final : public Executor, private WakeupBatch::Target {
 public:
  struct Options {
    std::string thread_name;
    size_t direct_resumes = 0;
    // So that work handed on waits for 0.2 ms at most while the thread is never idle.
    int completions_between_flushes = 16;
    bool stand_in = false;
    bool second_thread = false;
  };
  // Keeps the queue alive for the coroutine that holds it.
  class Hold {
   public:
    explicit Hold(CallQueue* queue) : queue_(queue) { queue_->Acquire(); }
    Hold(const Hold&) = delete;
    ~Hold() { queue_->Release(); }

   private:
    CallQueue* queue_;
  };

  explicit CallQueue(Options options);
  ~CallQueue() override;

  void Start();
  // Blocks until every Hold is gone, but no longer than `patience`. True: they are.
  bool AwaitIdle(Duration patience);
  // Blocks until nothing is left, then stops the thread.
  void Finish();

  // `watched` hears of the socket's changes, beginning with its state of now, until Unwatch. It
  // lives on until the events at hand have been told. False, with errno: the kernel has no room for
  // one more (fs.epoll.max_user_watches).
  bool Watch(int fd, std::shared_ptr<Watched> watched);
  void Unwatch(int fd);

  // Executor: resumes here at once, or on the queue's thread.
  void Resume(std::span<const std::coroutine_handle<>> batch) override;
  // Always on the queue's thread, and never from within.
  void Post(std::span<const std::coroutine_handle<>> batch);
  void Post(Tag* tag, bool ok);
  // The same for one of many: the caller's WakeupBatch wakes the thread, unless a lot is ready
  // before. Not for the thread of a queue.
  void PostInBatch(std::coroutine_handle<> handle);
  // Resumes always on the queue's thread, for coroutines whose state has no lock.
  Executor& poster() { return poster_; }
  // co_await queue.Switch() goes on on the queue's thread.
  auto Switch() { return SwitchAwaiter(this); }

 private:
  friend class Alarm;

  class Poster final : public Executor {
   public:
    explicit Poster(CallQueue* queue) : queue_(queue) {}
    void Resume(std::span<const std::coroutine_handle<>> batch) override { queue_->Post(batch); }

   private:
    CallQueue* queue_;
  };
  class SwitchAwaiter {
   public:
    explicit SwitchAwaiter(CallQueue* queue) : queue_(queue) {}
    bool await_ready() const noexcept { return false; }
    void await_suspend(std::coroutine_handle<> self) { queue_->Post({&self, 1}); }
    void await_resume() const noexcept {}

   private:
    CallQueue* queue_;
  };
  // A coroutine or a tag.
  struct Ready {
    std::coroutine_handle<> handle;
    Tag* tag = nullptr;
    bool ok = false;
  };

  void Run();
  // Until there is a target to stand in for, for which it has left the turn. Null: time to end.
  WakeupBatch::Target* Poll();
  // False, with the target's own thread woken: this one is needed here.
  bool LeaveFor(WakeupBatch::Target* target, int patience);
  // Moves what is ready to `batch`. How long to wait for events then, in milliseconds; nothing: it
  // is time to end.
  std::optional<int> Take(std::vector<Ready>* batch);
  void MarkAwake();
  void RingAlarms() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Counts one completion, and lets out what waits if that is enough of them.
  void Count(WakeupBatch& wakeups);
  void WakeIfFilled(Help help) override;
  void StandIn() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void WakeIfAsleep() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Acquire();
  void Release();

  const Options options_;
  Poster poster_{this};
  const int epoll_;
  const int wake_;                // an eventfd
  std::optional<PollTurn> turn_;  // with a second thread
  std::vector<std::thread> threads_;

  // The queue's thread's.
  int since_flush_ = 0;  // completions handled
  absl::flat_hash_map<int, std::shared_ptr<Watched>> watched_;
  std::vector<std::shared_ptr<Watched>> unwatched_;  // in this round of events

  absl::Mutex mutex_;
  CondVar idle_;  // signalled when holds_ drops to zero
  int64_t holds_ ABSL_GUARDED_BY(mutex_) = 0;
  bool finishing_ ABSL_GUARDED_BY(mutex_) = false;
  bool asleep_ ABSL_GUARDED_BY(mutex_) = false;    // or about to be
  bool in_batch_ ABSL_GUARDED_BY(mutex_) = false;  // of wake-ups, which counts as a hold
  bool standing_in_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<Ready> ready_ ABSL_GUARDED_BY(mutex_);
  absl::btree_set<std::pair<TimePoint, Alarm*>> alarms_ ABSL_GUARDED_BY(mutex_);
};

// Completes a tag at a time, or earlier if it is cancelled. Thread-safe; may be set again once it
// has rung.
class Alarm {
 public:
  Alarm() = default;
  Alarm(const Alarm&) = delete;

  // True for the tag: it was time; false: Cancel came first.
  void Set(CallQueue* queue, TimePoint time, Tag* tag);
  // Nothing happens if it is not set.
  void Cancel();

 private:
  friend class CallQueue;

  // Written before the first Set returns, the rest under the queue's lock.
  CallQueue* queue_ = nullptr;
  TimePoint time_;
  Tag* tag_ = nullptr;  // while it is set
};

// co_await Ring(&alarm, &queue, time): what Alarm::Set says of its tag.
class Ring final : public Tag {
 public:
  Ring(Alarm* alarm, CallQueue* queue, TimePoint time)
      : alarm_(alarm), queue_(queue), time_(time) {}
  Ring(const Ring&) = delete;

  bool await_ready() const noexcept { return false; }
  // Once set, it may have rung and the frame be gone: nothing is touched after.
  void await_suspend(std::coroutine_handle<> self) {
    self_ = self;
    alarm_->Set(queue_, time_, this);
  }
  bool await_resume() const noexcept { return ok_; }

  void Complete(bool ok) override {
    ok_ = ok;
    self_.resume();
  }

 private:
  Alarm* alarm_;
  CallQueue* queue_;
  TimePoint time_;
  std::coroutine_handle<> self_;
  bool ok_ = false;
};

}  // namespace kvorum::api
