// Event delivery, victim retries and catch-up scans. See watch_stage.h.

#include <algorithm>
#include <limits>
#include <ranges>

#include "base/check.h"
#include "mvcc/watch/watch_stage.h"

namespace kvorum::mvcc {
namespace {

// Size of the rows read by one catch-up scan, which several watchers share.
constexpr int64_t kScanBytes = 4 << 20;
// Maximum number of watchers in one scan whose range overlaps that of another (etcd's
// maxWatchersPerSync). It bounds the responses that contain one event.
constexpr int kMaxOverlappingWatchers = 512;
// Sorts after every unsynced watcher.
constexpr std::pair<Revision, uint64_t> kEndOfSweep = {
    Revision(std::numeric_limits<int64_t>::max()), 0};

// Adds `range` to the disjoint ranges, which are indexed by their first key, if it overlaps none.
bool AddIfDisjoint(const KeyRange& range, std::map<std::string_view, KeyRange>* disjoint) {
  const auto next = disjoint->lower_bound(range.key);
  if (next != disjoint->end() && range.Contains(next->first)) return false;
  if (next != disjoint->begin() && std::prev(next)->second.Contains(range.key)) return false;
  disjoint->emplace_hint(next, range.key, range);
  return true;
}

}  // namespace

// Collects each event of `batch` for the matching watchers of `group`, and adds those to touched_.
// It releases each row at once, because the watchers receive a copy of a tombstone.
Status WatchStage::Collect(EventBatch& batch, WatcherGroup& group) {
  Status status;
  for (Event& event : batch.events) {
    PreparedEvent prepared(event, *source_);
    group.ForEachMatching(prepared.key(), [&](Watcher& watcher) {
      if (status.ok()) status = CollectOne(prepared, watcher);
    });
    RETURN_IF_ERROR(status);
    delivery_.Use(static_cast<int64_t>(prepared.previous_bytes()));
    event.row = SharedBytes();
  }
  return absl::OkStatus();
}

Status WatchStage::CollectOne(PreparedEvent& event, Watcher& watcher) {
  const Revision revision = event.revision();
  if (revision < watcher.min_revision || watcher.more_from != Revision(0)) return absl::OkStatus();
  if (!watcher.Wants(event.type())) return absl::OkStatus();
  if (watcher.collected.empty()) touched_.push_back(&watcher);
  if (watcher.collected.empty() || revision != watcher.collected_last) {
    // A response may end only at a revision boundary.
    if (watcher.collected_revisions >= kMaxRevisionsPerWatchResponse ||
        watcher.collected_bytes >= kMaxWatchResponseBytes) {
      watcher.more_from = revision;
      return absl::OkStatus();
    }
    ++watcher.collected_revisions;
    watcher.collected_last = revision;
    watcher.earlier_events = watcher.collected.size();
    watcher.earlier_bytes = watcher.collected_bytes;
  } else if (delivery_.Exhausted() &&
             watcher.collected_bytes - watcher.earlier_bytes > WatchMemory::kSmallShareBytes) {
    watcher.collected.resize(watcher.earlier_events);
    watcher.more_from = revision;
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(WatchEvent made, event.Make(watcher.prev_kv));
  delivery_.Use(int64_t{sizeof(WatchEvent)} + CopiedBytes(made.kv.size()) +
                CopiedBytes(made.prev_kv.size()));
  watcher.collected_bytes += static_cast<int64_t>(made.kv.size() + made.prev_kv.size());
  watcher.collected.push_back(std::move(made));
  return absl::OkStatus();
}

void WatchStage::SendCollected(Watcher& watcher, Revision header) {
  WatchResponse response{.watch_id = watcher.id,
                         .revision = header,
                         .may_fragment = watcher.fragment,
                         .events = std::exchange(watcher.collected, {})};
  watcher.collected_revisions = 0;
  watcher.collected_bytes = 0;
  watcher.more_from = Revision(0);
  SendOrHold(watcher, std::move(response));
}

// Moves `response` into the sink. If the sink is full, returns false and leaves it intact.
bool WatchStage::TrySend(Watcher& watcher, WatchResponse& response) {
  const int64_t events = std::ssize(response.events);
  if (!watcher.stream->TrySend(std::move(response))) return false;
  if (events > 0) watcher.quiet = false;
  events_sent_.fetch_add(events, std::memory_order_relaxed);
  return true;
}

// Sends the response, or holds it and makes the watcher a victim if the sink is full. REQUIRES:
// min_revision is greater than every revision in the response.
void WatchStage::SendOrHold(Watcher& watcher, WatchResponse&& response) {
  if (TrySend(watcher, response)) return;
  watcher.held = std::make_unique<WatchResponse>(std::move(response));
  // The response is sent later, so its header must not exceed what this watch has received.
  if (!watcher.held->canceled) watcher.held->revision = watcher.min_revision - 1;
  Park(watcher);
}

// Sends the stream's held responses until its sink is full again.
void WatchStage::RetryVictims(WatchStreamCore& stream) {
  while (!stream.victims.empty()) {
    Watcher& watcher = *stream.victims.front();
    const bool canceled = watcher.held != nullptr && watcher.held->canceled;
    if (watcher.held != nullptr && !TrySend(watcher, *watcher.held)) return;
    watcher.held = nullptr;
    RemoveFromGroups(watcher);
    watcher.state = WatcherState::kGone;
    if (!canceled) Place(watcher);
  }
  serve_at_ = TimePoint();  // Deferred watchers may be waiting for this stream.
}

// Suspends a watcher whose stream is full, because reading for it would only use memory.
void WatchStage::Park(Watcher& watcher) {
  std::list<Watcher*>& victims = watcher.stream->victims;
  watcher.state = WatcherState::kVictim;
  watcher.list_position = victims.insert(victims.end(), &watcher);
  ++victims_;
}

// Adds the watcher to the synced or the unsynced group. REQUIRES: it is in no group.
void WatchStage::Place(Watcher& watcher) {
  const Revision compacted = std::max(compacted_revision(), source_->compacted_revision());
  const bool needs_store =
      watcher.min_revision <= delivered_revision() || watcher.min_revision < compacted;
  if (needs_store) {
    watcher.state = WatcherState::kUnsynced;
    unsynced_.insert(&watcher);
  } else {
    watcher.state = WatcherState::kSynced;
    synced_.Add(&watcher);
  }
}

void WatchStage::RemoveFromGroups(Watcher& watcher) {
  switch (watcher.state) {
    case WatcherState::kSynced:
      synced_.Remove(&watcher);
      break;
    case WatcherState::kUnsynced:
      unsynced_.erase(&watcher);
      break;
    case WatcherState::kVictim:
      watcher.stream->victims.erase(watcher.list_position);
      --victims_;
      break;
    case WatcherState::kDeferred:
      deferred_.erase(watcher.list_position);
      break;
    case WatcherState::kGone:
      break;
  }
}

// Runs one catch-up scan for some of the unsynced watchers.
Status WatchStage::CatchUp() {
  CancelCompacted();
  if (unsynced_.empty()) return absl::OkStatus();
  const std::vector<Watcher*> chosen = ChooseForScan();
  if (chosen.empty()) return absl::OkStatus();
  const Revision first = chosen.front()->min_revision;
  Revision last = delivered_revision();
  CHECK_LE(first, last);
  // The events that do not fit in a response are read again by the next scan.
  if (const int64_t span = chosen.front()->full_span; span > 0) {
    last = std::min(last, first + 2 * span);
  }
  const auto ranges =
      chosen | std::views::transform(&Watcher::range) | std::ranges::to<std::vector>();
  ASSIGN_OR_RETURN(ReadEventsResult read, source_->ReadEventsIn(ranges, first, last, kScanBytes));
  WatcherGroup group;
  for (Watcher* watcher : chosen) group.Add(watcher);
  if (read.error == Error::kNone && read.next == first) {  // The first revision is large.
    std::vector<Watcher*> left_out;                        // FinishScan defers them.
    const auto read_events = [&](const KeyFilter& wanted) {
      return source_->ReadRevisionIn(ranges, first, wanted);
    };
    ASSIGN_OR_RETURN(read, ReadFor(group, first, read_events, &left_out));
  }
  delivery_ = DeliveryBudget(&memory_);
  for (EventBatch& batch : read.batches) RETURN_IF_ERROR(Collect(batch, group));
  for (Watcher* watcher : chosen) group.Remove(watcher);
  touched_.clear();
  // After a compaction, nothing was read, and the next call cancels the affected watchers.
  if (read.error == Error::kNone) FinishScan(chosen, read.next - 1);
  return absl::OkStatus();
}

void WatchStage::CancelCompacted() {
  const Revision compacted = std::max(compacted_revision(), source_->compacted_revision());
  while (!unsynced_.empty() && (*unsynced_.begin())->min_revision < compacted) {
    Watcher& watcher = **unsynced_.begin();
    unsynced_.erase(unsynced_.begin());
    watcher.state = WatcherState::kGone;
    SendOrHold(watcher, {.watch_id = watcher.id, .canceled = true, .compact_revision = compacted});
  }
}

// Sweeps the unsynced watchers from old to new revisions and wraps around, so that a watch that is
// far behind neither starves nor delays the others.
std::vector<Watcher*> WatchStage::ChooseForScan() {
  auto it = unsynced_.lower_bound(scan_cursor_);
  if (it == unsynced_.end()) it = unsynced_.begin();
  std::vector<Watcher*> chosen;
  std::map<std::string_view, KeyRange> disjoint;
  int overlapping = 0;
  while (it != unsynced_.end() && chosen.size() < kMaxWatchersPerScan &&
         overlapping < kMaxOverlappingWatchers) {
    if ((*it)->stream->victims.empty()) {
      if (!AddIfDisjoint((*it)->range(), &disjoint)) ++overlapping;
      chosen.push_back(*it++);
    } else {
      Park(**it);
      it = unsynced_.erase(it);
    }
  }
  scan_cursor_ = it == unsynced_.end() ? kEndOfSweep : ByNeed::Of(*it);
  return chosen;
}

// Sends what the `chosen` watchers have collected up to revision `scanned`, and regroups them.
void WatchStage::FinishScan(const std::vector<Watcher*>& chosen, Revision scanned) {
  scan_cursor_ = std::min(scan_cursor_, ByNeed::Place(scanned + 1, 0));
  for (Watcher* watcher : chosen) {
    if (watcher->min_revision > scanned) continue;  // A later scan serves it.
    unsynced_.erase(watcher);
    const bool full = watcher->more_from != Revision(0);
    if (full && watcher->collected.empty()) {
      Defer(*watcher);
      continue;
    }
    watcher->full_span = full ? watcher->more_from - watcher->min_revision : 0;
    watcher->min_revision = full ? watcher->more_from : scanned + 1;
    if (!watcher->collected.empty()) SendCollected(*watcher, delivered_revision());
    if (watcher->state == WatcherState::kUnsynced) Place(*watcher);
  }
}

}  // namespace kvorum::mvcc
