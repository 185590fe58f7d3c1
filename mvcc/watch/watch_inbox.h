#pragma once
// WatchInbox is the input queue of the thread that delivers watch events (watch_stage.h). It
// carries event batches from the store and requests from watch streams.
//
// Queued batches are limited in bytes. Over the limit, a batch is dropped and a Spill item records
// its revision at the same position in the queue. Compaction notices and AttachSource items are
// never dropped. Senders limit the number of requests (see WatchSink::Respond). Thread-safe, with a
// single consumer.

#include <absl/base/thread_annotations.h>
#include <absl/functional/function_ref.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <deque>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include "base/clock.h"
#include "base/threads/cond_var.h"
#include "base/threads/wakeup_batch.h"
#include "base/types.h"
#include "mvcc/mvcc.h"
#include "mvcc/watch/watchable_store.h"

namespace kvorum::mvcc {

struct WatchStreamCore;

// The dropped revisions [first, last], which the stage must read from the store.
struct Spill {
  Revision first;
  Revision last;
};
// Switches the stage to another store, at startup or after a snapshot has been installed.
struct AttachSource {
  std::shared_ptr<const WatchSource> source;
  // The source's revisions at the time it was attached.
  Revision current;
  Revision compacted;
};
using WatchInput = std::variant<EventBatch, Spill, AttachSource>;

struct WatchRequest {
  enum class Kind { kOpen, kCreate, kCancel, kCancelIf, kProgress, kCapacityAvailable, kClose };
  Kind kind;
  std::shared_ptr<WatchStreamCore> stream;
  WatchCreate create;                          // For kCreate.
  int64_t watch_id = 0;                        // For kCancel.
  WatchStream::CancelReason reason = nullptr;  // For kCancelIf.
};

class WatchInbox final : private WakeupBatch::Target {
 public:
  explicit WatchInbox(int64_t event_bytes_max) : event_bytes_max_(event_bytes_max) {}

  // Queues events without waking the stage. Flush wakes it once for many batches.
  void PushBatch(EventBatch batch);
  // Wakes the stage. If `watched` is false, meaning that no stream is open, it does so only once
  // the queued events are large enough to be worth freeing.
  void Flush(bool watched);
  // If the consumer is in Wait, calls `work` in its place and returns true. The consumer stays in
  // Wait meanwhile, so its state needs no lock. `work` returns whether the consumer must wake up.
  bool RunInline(absl::FunctionRef<bool()> work);
  void PushAttach(AttachSource attach);
  void PushRequest(WatchRequest request);

  struct Contents {
    std::deque<WatchInput> inputs;
    std::deque<WatchRequest> requests;
    bool empty() const { return inputs.empty() && requests.empty(); }
  };
  // Removes and returns all queued inputs and requests, each in order.
  Contents Take();

  // Blocks until the inbox is not empty, Wake is called or the steady clock reaches `deadline`.
  void Wait(TimePoint deadline);
  void Wake();

  int64_t batches_dropped() const;

 private:
  void Signal() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { changed_.SignalAll(); }
  void WakeIfFilled(InlinePolicy policy) override;

  const int64_t event_bytes_max_;
  mutable absl::Mutex mutex_;
  CondVar changed_;
  Contents contents_ ABSL_GUARDED_BY(mutex_);
  int64_t event_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t batches_dropped_ ABSL_GUARDED_BY(mutex_) = 0;
  bool woken_ ABSL_GUARDED_BY(mutex_) = false;
  bool idle_ ABSL_GUARDED_BY(mutex_) = false;  // The consumer is waiting for input.
  bool running_inline_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::mvcc
