// The delivery of large revisions within the memory limit. See watch_memory.h.

#include <absl/container/flat_hash_map.h>

#include <algorithm>

#include "mvcc/watch/watch_stage.h"

namespace kvorum::mvcc {
namespace {

// Returns the memory of a row, including its reference count and the allocator's rounding.
int64_t HeldBytes(size_t row_bytes) { return static_cast<int64_t>(48 + row_bytes * 9 / 8); }

// Many small objects need about a third more, for the allocator's unused pages and the caches.
int64_t WithMargin(int64_t bytes) { return bytes * 4 / 3; }

}  // namespace

// Reads the events of `group` from revision `first` on. If they exceed the memory of one delivery,
// it leaves out the watchers with a large share and returns them in `left_out`, with `more_from`
// set.
StatusOr<ReadEventsResult> WatchStage::ReadFor(WatcherGroup& group, Revision first,
                                               FilteredRead read_events,
                                               std::vector<Watcher*>* left_out) {
  absl::flat_hash_map<const Watcher*, int64_t> shares;
  DeliveryBudget budget(&memory_);
  const KeyFilter watched = [&](std::string_view key) {
    const int64_t bytes = HeldBytes(key.size()) + int64_t{sizeof(Event)};
    bool wanted = false;
    group.ForEachMatching(key, [&](Watcher& watcher) {
      if (watcher.more_from != Revision(0) || watcher.no_delete) return;
      const int64_t share = memory_.limit_bytes > 0 ? shares[&watcher] += bytes : 0;
      if (share > WatchMemory::kSmallShareBytes && budget.Exhausted()) {
        watcher.more_from = std::max(watcher.min_revision, first);
        left_out->push_back(&watcher);
      } else {
        wanted = true;
      }
    });
    if (wanted) budget.Use(bytes);
    return wanted;
  };
  ASSIGN_OR_RETURN(ReadEventsResult read, read_events(watched));
  // A watcher that starts after these revisions has missed nothing.
  std::erase_if(*left_out, [&read](Watcher* watcher) {
    if (watcher->more_from >= read.next) watcher->more_from = Revision(0);
    return watcher->more_from == Revision(0);
  });
  return read;
}

// Makes a watcher that was left out wait for its own delivery. REQUIRES: it is in no group.
void WatchStage::Defer(Watcher& watcher) {
  watcher.min_revision = std::exchange(watcher.more_from, Revision(0));
  watcher.collected = std::vector<WatchEvent>();
  watcher.collected_revisions = 0;
  watcher.collected_bytes = 0;
  watcher.needed_bytes = 0;
  watcher.state = WatcherState::kDeferred;
  watcher.list_position = deferred_.insert(deferred_.end(), &watcher);
}

// Measures, serves or cancels at most one deferred watcher.
Status WatchStage::ServeDeferred(TimePoint now) {
  if (deferred_.empty() || now < serve_at_) return absl::OkStatus();
  serve_at_ = now + WatchMemory::kRetryInterval;
  if (deletion_pending_.load()) return absl::OkStatus();
  // Above the limit, a measurement is only a lower bound.
  const int64_t free = std::min(memory_.free_bytes(), memory_.limit_bytes);
  for (Watcher* watcher : deferred_) {
    if (watcher->needed_bytes <= free) watcher->waits_until = now + WatchMemory::kMaxWait;
  }
  // A watcher whose stream is full stays here. As a victim, it would be read again.
  const auto ready = std::ranges::find_if(deferred_, [&](const Watcher* watcher) {
    return watcher->needed_bytes == 0 || now >= watcher->waits_until ||
           (watcher->needed_bytes <= free && watcher->stream->victims.empty());
  });
  if (ready == deferred_.end()) {
    const auto lacks_memory = [free](const Watcher* w) { return w->needed_bytes > free; };
    if (std::ranges::any_of(deferred_, lacks_memory)) memory_.on_wait();
    return absl::OkStatus();
  }
  serve_at_ = now;
  Watcher& watcher = **ready;
  if (watcher.needed_bytes == 0) {
    ASSIGN_OR_RETURN(watcher.needed_bytes, Measure(watcher));
    const bool may_fit = watcher.needed_bytes <= memory_.limit_bytes;
    watcher.waits_until = may_fit ? now + WatchMemory::kMaxWait : now;
    return absl::OkStatus();
  }
  RemoveFromGroups(watcher);
  if (!watcher.stream->victims.empty()) {
    Park(watcher);
  } else if (watcher.needed_bytes <= free) {
    return ServeAlone(watcher);
  } else {
    memory_.on_cancel(watcher.min_revision, watcher.needed_bytes);
    watcher.state = WatcherState::kGone;
    SendOrHold(
        watcher,
        {.watch_id = watcher.id, .canceled = true, .compact_revision = watcher.min_revision + 1});
  }
  return absl::OkStatus();
}

// Returns the memory, at least 1, that is needed to read, hold and encode the watcher's next
// revision. It keeps no rows, and stops reading values once it has exceeded the limit.
StatusOr<int64_t> WatchStage::Measure(const Watcher& watcher) const {
  const Revision revision = watcher.min_revision;
  const KeyRange range = watcher.range();
  int64_t bytes = 1;
  Status status;
  const auto add = [&](std::string_view key, size_t row_bytes, EventType type) {
    if (!range.Contains(key) || bytes > memory_.limit_bytes || !status.ok()) return;
    bytes += WithMargin(int64_t{sizeof(Event)} + HeldBytes(row_bytes));
    if (!watcher.Wants(type)) return;
    bytes += WithMargin(int64_t{sizeof(WatchEvent)} + CopiedBytes(row_bytes));
    if (!watcher.prev_kv) return;
    const StatusOr<std::optional<Row>> previous = source_->ReadKeyAt(key, revision - 1);
    status = previous.status();
    if (!previous.ok() || !previous->has_value()) return;
    const size_t size = (*previous)->bytes.size();
    const int64_t copy = CopiedBytes(size);
    bytes += copy > 0 ? WithMargin(HeldBytes(size) + copy) : HeldBytes(size);
  };
  const KeyFilter count = [&](std::string_view key) {
    if (!watcher.no_delete) add(key, key.size(), EventType::kDelete);
    return false;
  };
  ASSIGN_OR_RETURN(const ReadEventsResult read,
                   source_->ReadRevisionIn({&range, 1}, revision, count));
  for (const EventBatch& batch : read.batches) {
    for (const Event& event : batch.events) {
      add(PreparedEvent(event, *source_).key(), event.row.size(), event.type);
    }
  }
  RETURN_IF_ERROR(status);
  return bytes;
}

// Sends the watcher's next revision, whatever its size. REQUIRES: the watcher is in no group.
Status WatchStage::ServeAlone(Watcher& watcher) {
  const Revision revision = watcher.min_revision;
  const KeyRange range = watcher.range();
  const KeyFilter watched = [&](std::string_view key) {
    return !watcher.no_delete && range.Contains(key);
  };
  ASSIGN_OR_RETURN(ReadEventsResult read, source_->ReadRevisionIn({&range, 1}, revision, watched));
  watcher.state = WatcherState::kUnsynced;
  // After a compaction, the next catch-up cancels the watch.
  if (read.error == Error::kNone) {
    WatcherGroup group;
    group.Add(&watcher);
    delivery_ = DeliveryBudget();
    for (EventBatch& batch : read.batches) RETURN_IF_ERROR(Collect(batch, group));
    group.Remove(&watcher);
    touched_.clear();
    read.batches.clear();
    watcher.min_revision = revision + 1;
    if (!watcher.collected.empty()) SendCollected(watcher, delivered_revision());
  }
  if (watcher.state == WatcherState::kUnsynced) Place(watcher);
  return absl::OkStatus();
}

}  // namespace kvorum::mvcc
