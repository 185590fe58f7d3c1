#pragma once
// WatchStage implements WatchableStore. See mvcc/watch/watchable_store.h for the contract.
//
// watch_stage.cc contains Step and the input handling (batches, spills, stores and compactions).
// watch_requests.cc handles stream requests and progress notifications. watch_delivery.cc collects
// and sends events, retries victims and runs catch-up scans. watch_memory.cc delivers the
// revisions that are large for the memory limit.

#include <absl/functional/function_ref.h>

#include <atomic>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "mvcc/watch/watch_event.h"
#include "mvcc/watch/watch_inbox.h"
#include "mvcc/watch/watch_memory.h"
#include "mvcc/watch/watch_stream.h"
#include "mvcc/watch/watchable_store.h"
#include "mvcc/watch/watcher.h"
#include "mvcc/watch/watcher_group.h"

namespace kvorum::mvcc {

class WatchStage final : public WatchableStore {
 public:
  WatchStage(Random* random, const WatchOptions& options, WatchMemory memory = {});

  void Publish(EventBatch batch) override;
  void Flush() override;
  void Attach(std::shared_ptr<const WatchSource> source) override;
  std::unique_ptr<WatchStream> NewStream(WatchSink* sink) override;
  StatusOr<TimePoint> Step(TimePoint now) override;
  void Wait(TimePoint deadline) override { inbox_.Wait(deadline); }
  void Wake() override { inbox_.Wake(); }
  Revision delivered_revision() const override { return Revision(delivered_.load()); }
  Revision compacted_revision() const override { return Revision(compacted_.load()); }
  WatchStats stats() const override;

 private:
  // Orders unsynced watchers by the next revision that they need, so that neighbors share a scan.
  struct ByNeed {
    using Place = std::pair<Revision, uint64_t>;
    using is_transparent = void;
    static Place Of(const Watcher* w) { return {w->min_revision, w->serial}; }
    static Place Of(const Place& place) { return place; }
    template <typename A, typename B>
    bool operator()(const A& a, const B& b) const {
      return Of(a) < Of(b);
    }
  };

  // Inputs from the apply stage.
  void TakeInbox();
  // Delivers batches on the store's thread while that is cheap. Returns true if work remains.
  bool DeliverInline();
  // Returns true if `input` needs no read of the store and fits in `*budget`, which it reduces.
  bool IsCheap(const WatchInput& input, int64_t* budget);
  Status HandleInputs();
  StatusOr<int64_t> Handle(EventBatch& batch);
  StatusOr<int64_t> Handle(Spill& spill);
  StatusOr<int64_t> Handle(AttachSource& attach);
  Status Notify(EventBatch& batch);
  void UnsyncAllThatNeed(Revision last);
  void set_delivered(Revision revision) { delivered_.store(revision.value()); }
  void set_compacted(Revision revision) { compacted_.store(revision.value()); }

  // Requests of streams.
  void HandleRequests(TimePoint now);
  void Open(const std::shared_ptr<WatchStreamCore>& stream, TimePoint now);
  void Close(WatchStreamCore& stream);
  WatchResponse Create(WatchStreamCore& stream, WatchCreate& create);
  std::optional<WatchResponse> Cancel(WatchStreamCore& stream, int64_t watch_id);
  void CancelIf(WatchStreamCore& stream, const WatchStream::CancelReason& reason);
  std::optional<WatchResponse> Progress(const WatchStreamCore& stream) const;
  bool KnowsProgress(const Watcher& watcher) const;
  void Tick(TimePoint now);
  void SendProgress(WatchStreamCore& stream);

  // Delivery.
  Status Collect(EventBatch& batch, WatcherGroup& group);
  Status CollectOne(PreparedEvent& event, Watcher& watcher);
  void SendCollected(Watcher& watcher, Revision header);
  bool TrySend(Watcher& watcher, WatchResponse& response);
  void SendOrHold(Watcher& watcher, WatchResponse&& response);
  void RetryVictims(WatchStreamCore& stream);
  void Park(Watcher& watcher);
  void Place(Watcher& watcher);
  void RemoveFromGroups(Watcher& watcher);

  // Catch-up.
  Status CatchUp();
  void CancelCompacted();
  std::vector<Watcher*> ChooseForScan();
  void FinishScan(const std::vector<Watcher*>& chosen, Revision scanned);

  // Large revisions.
  using FilteredRead = absl::FunctionRef<StatusOr<ReadEventsResult>(const KeyFilter&)>;
  StatusOr<ReadEventsResult> ReadFor(WatcherGroup& group, Revision first, FilteredRead read_events,
                                     std::vector<Watcher*>* left_out);
  void Defer(Watcher& watcher);
  Status ServeDeferred(TimePoint now);
  StatusOr<int64_t> Measure(const Watcher& watcher) const;
  Status ServeAlone(Watcher& watcher);
  void CountSlow() { slow_count_.store(std::ssize(unsynced_) + std::ssize(deferred_) + victims_); }

  // Constant after construction.
  Random* const random_;
  const WatchOptions options_;
  const WatchMemory memory_;

  // Internally synchronized.
  WatchInbox inbox_;
  // True from a large deletion until its commit, whose memory does not show as used before then.
  std::atomic<bool> deletion_pending_{false};

  // Written by the stage's thread, read by any.
  std::atomic<int64_t> delivered_{0};
  std::atomic<int64_t> compacted_{-1};
  std::atomic<int64_t> streams_count_{0};
  std::atomic<int64_t> watchers_count_{0};
  std::atomic<int64_t> slow_count_{0};
  std::atomic<int64_t> events_sent_{0};

  // Accessed only by the stage's thread, or by DeliverInline while that thread waits.
  std::shared_ptr<const WatchSource> source_;
  WatchInbox::Contents work_;
  std::map<const WatchStreamCore*, std::shared_ptr<WatchStreamCore>> streams_;
  std::map<std::pair<TimePoint, uint64_t>, WatchStreamCore*> ticks_;
  WatcherGroup synced_;
  std::set<Watcher*, ByNeed> unsynced_;
  int64_t victims_ = 0;
  std::list<Watcher*> deferred_;
  TimePoint serve_at_;  // The earliest time of the next ServeDeferred.
  DeliveryBudget delivery_;
  ByNeed::Place scan_cursor_;      // Where the next catch-up scan begins.
  std::vector<Watcher*> touched_;  // Watchers with collected events.
  uint64_t next_serial_ = 0;
};

}  // namespace kvorum::mvcc
