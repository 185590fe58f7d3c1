#include "mvcc/watch/watch_stage.h"

#include <algorithm>

#include "base/check.h"
#include "base/threads/wakeup_batch.h"

namespace kvorum::mvcc {
namespace {

// Limits the events that one Step delivers.
constexpr int64_t kEventsPerStep = 2000;
// Limits the dropped rows that one Step reads again.
constexpr int64_t kSpillBytes = 1 << 20;
// Limits of delivery on the store's thread: the events and their recipients together, and the
// number of all watchers, which bounds the cost of counting the recipients.
constexpr int64_t kInlineCost = 32;
constexpr int64_t kInlineWatchers = 1024;

}  // namespace

int64_t WatchResponse::ByteSize() const {
  int64_t size = static_cast<int64_t>(sizeof(WatchResponse) + cancel_reason.size());
  for (const WatchEvent& event : events) {
    size += static_cast<int64_t>(sizeof(WatchEvent) + event.kv.size() + event.prev_kv.size());
  }
  return size;
}

std::unique_ptr<WatchableStore> WatchableStore::New(Random* random, const WatchOptions& options) {
  return std::make_unique<WatchStage>(random, options);
}

WatchStage::WatchStage(Random* random, const WatchOptions& options, WatchMemory memory)
    : random_(random),
      options_(options),
      memory_(std::move(memory)),
      inbox_(options.event_queue_bytes) {}

void WatchStage::Publish(EventBatch batch) {
  if (batch.spilled) deletion_pending_.store(true);
  inbox_.PushBatch(std::move(batch));
}

void WatchStage::Attach(std::shared_ptr<const WatchSource> source) {
  AttachSource attach{.source = std::move(source)};
  if (attach.source != nullptr) {
    attach.current = attach.source->current_revision();
    attach.compacted = attach.source->compacted_revision();
  }
  deletion_pending_.store(false);
  inbox_.PushAttach(std::move(attach));
}

std::unique_ptr<WatchStream> WatchStage::NewStream(WatchSink* sink) {
  return NewWatchStream(sink, &inbox_);
}

void WatchStage::Flush() {
  deletion_pending_.store(false, std::memory_order_release);
  const bool watched = streams_count_.load() > 0;
  const bool few = watched && watchers_count_.load() <= kInlineWatchers;
  if (!few || !inbox_.RunInline([this] { return DeliverInline(); })) inbox_.Flush(watched);
}

bool WatchStage::DeliverInline() {
  if (source_ == nullptr || !work_.empty()) return true;
  TakeInbox();
  int64_t budget = kInlineCost;
  while (!work_.inputs.empty() && IsCheap(work_.inputs.front(), &budget)) {
    CHECK_OK(Handle(std::get<EventBatch>(work_.inputs.front())).status());
    work_.inputs.pop_front();
  }
  CountSlow();
  return !work_.empty() || !deferred_.empty();
}

bool WatchStage::IsCheap(const WatchInput& input, int64_t* budget) {
  const auto* const batch = std::get_if<EventBatch>(&input);
  if (batch == nullptr || batch->compacted) return false;
  *budget -= std::ssize(batch->events);
  for (auto event = batch->events.begin(); event != batch->events.end() && *budget >= 0; ++event) {
    const PreparedEvent prepared(*event, *source_);
    synced_.ForEachMatching(prepared.key(), [&](const Watcher& watcher) {
      *budget = watcher.prev_kv && prepared.lacks_previous() ? -1 : *budget - 1;
    });
  }
  return *budget >= 0;
}

void WatchStage::TakeInbox() {
  WatchInbox::Contents taken = inbox_.Take();
  work_.inputs.swap(taken.inputs);
  std::move(taken.requests.begin(), taken.requests.end(), std::back_inserter(work_.requests));
}

StatusOr<TimePoint> WatchStage::Step(TimePoint now) {
  if (work_.inputs.empty() && (work_.requests.empty() || source_ == nullptr)) TakeInbox();
  RETURN_IF_ERROR(HandleInputs());
  if (source_ == nullptr) return work_.inputs.empty() ? TimePoint::max() : now;
  // Requests run after the batches that were queued with them, so a progress request that follows
  // an acknowledged write reports at least that write's revision.
  if (work_.inputs.empty()) HandleRequests(now);
  RETURN_IF_ERROR(CatchUp());
  RETURN_IF_ERROR(ServeDeferred(now));
  Tick(now);
  CountSlow();
  if (!work_.empty() || !unsynced_.empty()) return now;
  const TimePoint tick = ticks_.empty() ? TimePoint::max() : ticks_.begin()->first.first;
  return deferred_.empty() ? tick : std::min(tick, serve_at_);
}

WatchStats WatchStage::stats() const {
  return {.streams = streams_count_.load(),
          .watchers = watchers_count_.load(),
          .slow_watchers = slow_count_.load(),
          .events_sent = events_sent_.load(),
          .batches_dropped = inbox_.batches_dropped()};
}

Status WatchStage::HandleInputs() {
  int64_t budget = kEventsPerStep;
  while (!work_.inputs.empty() && budget > 0) {
    // Each event loop is woken once, however many of its streams receive the input.
    const WakeupBatch sinks;
    StatusOr<int64_t> cost =
        std::visit([this](auto& input) { return Handle(input); }, work_.inputs.front());
    if (!cost.ok()) return cost.status();
    budget -= std::max<int64_t>(*cost, 1);
    const auto* spill = std::get_if<Spill>(&work_.inputs.front());
    if (spill == nullptr || spill->first > spill->last) work_.inputs.pop_front();
  }
  return absl::OkStatus();
}

StatusOr<int64_t> WatchStage::Handle(EventBatch& batch) {
  if (source_ == nullptr) return 0;  // The next Attach covers this batch.
  if (batch.compacted) {
    set_compacted(std::max(compacted_revision(), *batch.compacted));
    return 0;
  }
  if (batch.revision <= delivered_revision()) return 0;  // Already in the attached store.
  CHECK_EQ(batch.revision, delivered_revision() + 1) << "a revision was never published";
  RETURN_IF_ERROR(Notify(batch));
  return static_cast<int64_t>(batch.events.size());
}

// Reads and delivers some of the dropped revisions, and removes them from `spill`.
StatusOr<int64_t> WatchStage::Handle(Spill& spill) {
  if (source_ == nullptr || spill.last <= delivered_revision()) {
    spill.first = spill.last + 1;
    return 0;
  }
  spill.first = std::max(spill.first, delivered_revision() + 1);
  std::vector<Watcher*> left_out;
  // Compactions later in the queue do not apply yet, because their purge waits for this stage.
  const auto read_events = [&](const KeyFilter& wanted) {
    return source_->ReadEvents(spill.first, spill.last, kSpillBytes, compacted_revision(), wanted);
  };
  ASSIGN_OR_RETURN(ReadEventsResult read, ReadFor(synced_, spill.first, read_events, &left_out));
  CHECK(read.error == Error::kNone)
      << "undelivered events were compacted, starting at revision " << spill.first;
  for (Watcher* watcher : left_out) {
    synced_.Remove(watcher);
    Defer(*watcher);
  }
  for (EventBatch& batch : read.batches) RETURN_IF_ERROR(Notify(batch));
  set_delivered(read.next - 1);
  spill.first = read.next;
  return kEventsPerStep;
}

StatusOr<int64_t> WatchStage::Handle(AttachSource& attach) {
  source_ = std::move(attach.source);
  if (source_ == nullptr) return 0;
  UnsyncAllThatNeed(attach.current);
  set_delivered(attach.current);
  // Later compactions arrive through the queue, in order.
  set_compacted(std::max(compacted_revision(), attach.compacted));
  return 0;
}

// Moves synced watchers that need a revision <= `last` to the unsynced group.
void WatchStage::UnsyncAllThatNeed(Revision last) {
  std::vector<Watcher*> behind;
  synced_.ForEach([&](Watcher& watcher) {
    watcher.min_revision = std::max(watcher.min_revision, delivered_revision() + 1);
    if (watcher.min_revision <= last) behind.push_back(&watcher);
  });
  for (Watcher* watcher : behind) {
    synced_.Remove(watcher);
    watcher->state = WatcherState::kUnsynced;
    unsynced_.insert(watcher);
  }
}

// Delivers one revision to the synced watchers.
Status WatchStage::Notify(EventBatch& batch) {
  CHECK_GT(batch.revision, delivered_revision()) << "event batches out of order";
  delivery_ = DeliveryBudget(&memory_);
  RETURN_IF_ERROR(Collect(batch, synced_));
  set_delivered(batch.revision);
  for (Watcher* watcher : std::exchange(touched_, {})) {
    if (watcher->more_from != Revision(0)) {
      synced_.Remove(watcher);
      Defer(*watcher);
      continue;
    }
    watcher->min_revision = batch.revision + 1;
    SendCollected(*watcher, batch.revision);
    if (watcher->state == WatcherState::kVictim) synced_.Remove(watcher);
  }
  return absl::OkStatus();
}

}  // namespace kvorum::mvcc
