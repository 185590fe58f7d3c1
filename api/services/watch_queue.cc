#include "api/services/watch_queue.h"

#include <utility>

#include "base/metrics/metrics.h"

namespace kvorum::api {
namespace {

metrics::ShardedGauge& pending_events = metrics::Default().AddShardedGauge(
    "etcd_debugging_mvcc_pending_events_total", "Total number of pending events to be sent.");

int64_t EventsOf(const mvcc::WatchResponse& response) {
  return static_cast<int64_t>(response.events.size());
}

}  // namespace

WatchQueue::~WatchQueue() {
  for (const Item& item : items_) pending_events.Add(-EventsOf(item.response));
}

bool WatchQueue::TrySend(mvcc::WatchResponse&& response) {
  absl::MutexLock lock(&mutex_);
  const bool full = static_cast<int64_t>(items_.size()) >= kWatchQueueResponses ||
                    bytes_ + response.ByteSize() > kWatchQueueBytes || memory_.Reached();
  if (full && !items_.empty()) {
    capacity_wanted_ = true;
    return false;
  }
  Append(std::move(response), /*is_response=*/false);
  return true;
}

void WatchQueue::Respond(std::optional<mvcc::WatchResponse> response) {
  absl::MutexLock lock(&mutex_);
  if (response) {
    Append(*std::move(response), /*is_response=*/true);
  } else {
    --responses_pending_;
    WakeReady();
  }
}

void WatchQueue::Append(mvcc::WatchResponse response, bool is_response) {
  const int64_t bytes = response.ByteSize();
  bytes_ += bytes;
  pending_events.Add(EventsOf(response));
  items_.push_back(Item{std::move(response), bytes, is_response});
  if (writer_.handle) call_queue_->PostInBatch(std::exchange(writer_.handle, nullptr));
}

void WatchQueue::WakeReady() {
  if (writer_.handle && IsFilled()) {
    const std::coroutine_handle<> handle = std::exchange(writer_.handle, nullptr);
    call_queue_->Post({&handle, 1});
  }
  if (reader_.handle && IsBelowLimit()) {
    const std::coroutine_handle<> handle = std::exchange(reader_.handle, nullptr);
    call_queue_->Post({&handle, 1});
  }
}

void WatchQueue::ExpectResponse() {
  absl::MutexLock lock(&mutex_);
  ++responses_pending_;
}

bool WatchQueue::Pop(mvcc::WatchResponse* response, bool* more) {
  absl::MutexLock lock(&mutex_);
  if (closed_ || items_.empty()) return false;
  Item& item = items_.front();
  *response = std::move(item.response);
  pending_events.Add(-EventsOf(*response));
  bytes_ -= item.bytes;
  if (item.is_response) --responses_pending_;
  items_.pop_front();
  *more = !items_.empty();
  WakeReady();
  return true;
}

bool WatchQueue::TakeCapacityWanted() {
  absl::MutexLock lock(&mutex_);
  const bool half_empty = static_cast<int64_t>(items_.size()) <= kWatchQueueResponses / 2 &&
                          bytes_ <= kWatchQueueBytes / 2;
  return half_empty && std::exchange(capacity_wanted_, false);
}

WatchBacklog WatchQueue::Backlog(const mvcc::WatchResponse* writing) {
  const int64_t writing_bytes = writing != nullptr ? writing->ByteSize() : 0;
  const mvcc::WatchResponse* next = writing;
  absl::MutexLock lock(&mutex_);
  for (auto item = items_.begin(); next == nullptr || next->events.empty(); ++item) {
    if (item == items_.end()) return {};
    next = &item->response;
  }
  return {.watch_id = next->watch_id,
          .next_event = next->events.front().kv,
          .bytes = bytes_ + writing_bytes};
}

void WatchQueue::Close() {
  absl::MutexLock lock(&mutex_);
  closed_ = true;
  WakeReady();
}

WatchQueue::Awaiter WatchQueue::Filled() { return Awaiter(this, &writer_, &WatchQueue::IsFilled); }

WatchQueue::Awaiter WatchQueue::ResponsesBelowLimit() {
  return Awaiter(this, &reader_, &WatchQueue::IsBelowLimit);
}

bool WatchQueue::Awaiter::await_suspend(std::coroutine_handle<> self) {
  absl::MutexLock lock(&queue_->mutex_);
  if ((queue_->*ready_)()) return false;
  waiting_->handle = self;
  return true;
}

}  // namespace kvorum::api
