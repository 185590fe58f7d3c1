#pragma once
// MessageQueue holds the outgoing messages of one channel (a stream or the pipeline) to one peer.
// It is bounded in messages and in encoded bytes, and is open only while the channel exists.
//
// Threads: multiple producers, one consumer.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <deque>
#include <vector>

#include "raft/types.h"

namespace kvorum::server::peer {

class MessageQueue {
 public:
  MessageQueue(size_t max_messages, size_t max_bytes)
      : max_messages_(max_messages), max_bytes_(max_bytes) {}

  enum class Result {
    kQueued,
    kQueuedFirst,  // Queued, and the caller must wake the consumer, which is idle.
    kFull,         // With kFull and kClosed, `message` is not moved from.
    kClosed,
  };
  // Enqueues `message`. An empty queue accepts a message of any size.
  Result Push(raft::Message&& message);

  // Dequeues up to `max_messages` messages totalling at most `max_bytes`, but at least one if the
  // queue is not empty. After an empty result, the next Push returns kQueuedFirst.
  std::vector<raft::Message> Take(size_t max_messages, size_t max_bytes);

  // Starts accepting messages. The queue is closed initially and after Close.
  void Open();
  // Closes the queue and drops its messages. Returns true if there were any.
  bool Close();
  size_t bytes() const;

 private:
  struct Item {
    raft::Message message;
    size_t bytes;
  };

  const size_t max_messages_;
  const size_t max_bytes_;
  mutable absl::Mutex mutex_;
  bool open_ ABSL_GUARDED_BY(mutex_) = false;
  bool consumer_notified_ ABSL_GUARDED_BY(mutex_) = false;
  std::deque<Item> items_ ABSL_GUARDED_BY(mutex_);
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace kvorum::server::peer
