#include "server/peer/messages/message_queue.h"

#include <utility>

#include "server/peer/codec/codec.h"

namespace kvorum::server::peer {

MessageQueue::Result MessageQueue::Push(raft::Message&& message) {
  const size_t bytes = MessageSize(message);
  // Raft repeats every message except a forwarded proposal. After a pause, the responses to the
  // heartbeats of that time can fill the queue, and must not displace the proposals behind them.
  constexpr size_t kSpareProposals = 1024;
  const size_t spare = message.type == raft::MessageType::kProp ? kSpareProposals : 0;
  absl::MutexLock lock(&mutex_);
  if (!open_) return Result::kClosed;
  if (items_.size() >= max_messages_ + spare) return Result::kFull;
  if (!items_.empty() && bytes_ + bytes > max_bytes_) return Result::kFull;
  items_.push_back({std::move(message), bytes});
  bytes_ += bytes;
  return std::exchange(consumer_notified_, true) ? Result::kQueued : Result::kQueuedFirst;
}

std::vector<raft::Message> MessageQueue::Take(size_t max_messages, size_t max_bytes) {
  absl::MutexLock lock(&mutex_);
  std::vector<raft::Message> taken;
  size_t taken_bytes = 0;
  while (!items_.empty() && taken.size() < max_messages) {
    const size_t bytes = items_.front().bytes;
    if (!taken.empty() && taken_bytes + bytes > max_bytes) break;
    taken_bytes += bytes;
    bytes_ -= bytes;
    taken.push_back(std::move(items_.front().message));
    items_.pop_front();
  }
  if (taken.empty()) consumer_notified_ = false;
  return taken;
}

void MessageQueue::Open() {
  absl::MutexLock lock(&mutex_);
  open_ = true;
  consumer_notified_ = false;
}

bool MessageQueue::Close() {
  std::deque<Item> dropped;
  absl::MutexLock lock(&mutex_);
  open_ = false;
  bytes_ = 0;
  dropped.swap(items_);
  return !dropped.empty();
}

size_t MessageQueue::bytes() const {
  absl::MutexLock lock(&mutex_);
  return bytes_;
}

}  // namespace kvorum::server::peer
