#pragma once
// The window of append messages sent to one follower and not yet acknowledged.

#include <cstdint>
#include <deque>

#include "base/types.h"

namespace kvorum::raft::tracker {

// Limits the number of messages and their total size. The byte limit is soft: a message is admitted
// while the total is below the limit, so the total can exceed it by one message.
class Inflights {
 public:
  // A `max_bytes` of 0 means unlimited. REQUIRES: max_messages > 0.
  Inflights(int max_messages, uint64_t max_bytes)
      : max_messages_(static_cast<size_t>(max_messages)), max_bytes_(max_bytes) {}

  // Records a sent message whose last entry is `last`.
  // REQUIRES: !Full(), and `last` is not lower than in the previous call.
  void Add(Index last, uint64_t bytes);
  // Frees the messages whose entries are acknowledged up to and including `index`.
  void FreeUpTo(Index index);
  bool Full() const;
  size_t count() const { return window_.size(); }
  uint64_t bytes() const { return bytes_; }
  void Reset();

 private:
  struct Message {
    Index last;
    uint64_t bytes;
  };
  size_t max_messages_;
  uint64_t max_bytes_;
  uint64_t bytes_ = 0;  // Sum over window_.
  std::deque<Message> window_;
};

}  // namespace kvorum::raft::tracker
