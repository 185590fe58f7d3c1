#include "mvcc/watch/watch_inbox.h"

#include <utility>

#include "base/check.h"

namespace kvorum::mvcc {
namespace {

// Estimated memory per event in addition to its rows.
constexpr int64_t kEventOverheadBytes = 128;
constexpr int64_t kUnwatchedBytes = 64 << 10;

int64_t CostOf(const EventBatch& batch) {
  int64_t cost = 0;
  for (const Event& event : batch.events) {
    cost +=
        kEventOverheadBytes + static_cast<int64_t>(event.row.size() + event.previous_row.size());
  }
  return cost;
}

// Records a dropped batch, by extending the last queued Spill if possible.
void AppendSpill(std::deque<WatchInput>* inputs, Revision revision) {
  if (!inputs->empty()) {
    if (auto* spill = std::get_if<Spill>(&inputs->back())) {
      CHECK_EQ(spill->last + 1, revision) << "event batches out of order";
      spill->last = revision;
      return;
    }
  }
  inputs->push_back(Spill{.first = revision, .last = revision});
}

}  // namespace

void WatchInbox::PushBatch(EventBatch batch) {
  const int64_t cost = CostOf(batch);
  absl::MutexLock lock(&mutex_);
  if (batch.compacted) Signal();  // The purge waits for the stage to process this.
  if (batch.spilled) {
    AppendSpill(&contents_.inputs, batch.revision);
  } else if (!batch.compacted && event_bytes_ > 0 && event_bytes_ + cost > event_bytes_max_) {
    ++batches_dropped_;
    AppendSpill(&contents_.inputs, batch.revision);
  } else {
    event_bytes_ += cost;
    contents_.inputs.push_back(std::move(batch));
  }
}

void WatchInbox::Flush(bool watched) {
  absl::ReleasableMutexLock lock(&mutex_);
  if (contents_.inputs.empty()) return;
  if (!watched && event_bytes_ < kUnwatchedBytes) return;
  lock.Release();  // Otherwise the woken stage would block on the mutex.
  if (!WakeupBatch::Add(this)) changed_.SignalAll();
}

bool WatchInbox::RunInline(absl::FunctionRef<bool()> work) {
  {
    absl::MutexLock lock(&mutex_);
    if (!idle_ || woken_ || running_inline_ || contents_.inputs.empty()) return false;
    running_inline_ = true;
  }
  const bool wakes = work();
  absl::ReleasableMutexLock lock(&mutex_);
  running_inline_ = false;
  woken_ |= wakes;
  if (idle_ && !wakes) return true;
  lock.Release();
  changed_.SignalAll();
  return true;
}

void WatchInbox::WakeIfFilled(InlinePolicy /*policy*/) { changed_.SignalAll(); }

void WatchInbox::PushAttach(AttachSource attach) {
  absl::MutexLock lock(&mutex_);
  contents_.inputs.push_back(std::move(attach));
  Signal();
}

void WatchInbox::PushRequest(WatchRequest request) {
  absl::MutexLock lock(&mutex_);
  contents_.requests.push_back(std::move(request));
  Signal();
}

WatchInbox::Contents WatchInbox::Take() {
  absl::MutexLock lock(&mutex_);
  event_bytes_ = 0;
  return std::exchange(contents_, {});
}

void WatchInbox::Wait(TimePoint deadline) {
  absl::MutexLock lock(&mutex_);
  idle_ = true;
  while (contents_.empty() && !woken_ && changed_.WaitUntil(mutex_, deadline)) {
  }
  idle_ = false;
  while (running_inline_) changed_.Wait(mutex_);
  woken_ = false;
}

void WatchInbox::Wake() {
  absl::MutexLock lock(&mutex_);
  woken_ = true;
  Signal();
}

int64_t WatchInbox::batches_dropped() const {
  absl::MutexLock lock(&mutex_);
  return batches_dropped_;
}

}  // namespace kvorum::mvcc
