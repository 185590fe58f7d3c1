#pragma once
// WatchInbox: what waits for the watch stage, event batches and stream requests.
//
// Batches are bounded in bytes. At the bound a batch is dropped and only its revision kept, as part
// of a Spill item at its place in the sequence; compactions and attached stores are never dropped.
// Requests are bounded by their senders (WatchSink::Answer). Thread-safe, one consumer.
//
// While the consumer waits, a lone batch is offered to its stand-in, on the thread whose
// WakeupBatch would wake it. The consumer stays in Wait meanwhile, so the two never run at once.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include "base/clock.h"
#include "base/cond_var.h"
#include "base/types.h"
#include "base/wakeup_batch.h"
#include "mvcc/mvcc.h"
#include "mvcc/watch/watchable_store.h"

namespace kvorum::mvcc {

struct WatchStreamCore;

// The dropped revisions [first, last]; to be read from the store.
struct Spill {
  Revision first;
  Revision last;
};
struct AttachSource {
  std::shared_ptr<const WatchSource> source;
  // Of the source when it was attached.
  Revision current;
  Revision compacted;
};
using WatchInput = std::variant<EventBatch, Spill, AttachSource>;

struct WatchRequest {
  enum class Kind { kOpen, kCreate, kCancel, kCancelIf, kProgress, kRoom, kClose };
  Kind kind;
  std::shared_ptr<WatchStreamCore> stream;
  WatchCreate create;                          // kCreate
  int64_t watch_id = 0;                        // kCancel
  WatchStream::CancelReason reason = nullptr;  // kCancelIf
};

class WatchInbox final : private WakeupBatch::Target {
 public:
  // Delivers the batch without blocking, or returns false.
  using StandIn = std::function<bool(const EventBatch&)>;

  WatchInbox(int64_t event_bytes_max, StandIn stand_in)
      : event_bytes_max_(event_bytes_max), stand_in_(std::move(stand_in)) {}

  // Events wake nobody: the stage may sleep until Flush, which comes once for many batches.
  void PushBatch(EventBatch batch);
  // While nothing is `watched`, the stage sleeps until there is memory worth giving back.
  void Flush(bool watched);
  void PushAttach(AttachSource attach);
  void PushRequest(WatchRequest request);

  struct Contents {
    std::deque<WatchInput> inputs;
    std::deque<WatchRequest> requests;
    bool empty() const { return inputs.empty() && requests.empty(); }
  };
  // Everything that is here, each kind in order.
  Contents Take();

  // Returns at once if something is here; else waits for it, for Wake or for the steady clock to
  // reach `deadline`.
  void Wait(TimePoint deadline);
  void Wake();

  int64_t batches_dropped() const;

 private:
  void Signal() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { changed_.SignalAll(); }
  void WakeIfFilled(Help help) override;
  // False: the batch is left to the consumer.
  bool OfferLoneBatch() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const int64_t event_bytes_max_;
  const StandIn stand_in_;
  mutable absl::Mutex mutex_;
  CondVar changed_;
  Contents contents_ ABSL_GUARDED_BY(mutex_);
  int64_t event_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t batches_dropped_ ABSL_GUARDED_BY(mutex_) = 0;
  bool woken_ ABSL_GUARDED_BY(mutex_) = false;
  bool idle_ ABSL_GUARDED_BY(mutex_) = false;  // the consumer waits
  bool standing_in_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::mvcc
