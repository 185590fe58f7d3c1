#pragma once
// The queue of ReadIndex requests that wait for a quorum to confirm the leader's leadership.
//
// Reads are numbered from 1 within one term of leadership. Each heartbeat carries the number of the
// newest read (eight bytes, little-endian), and followers echo it. A voter that echoes n has
// acknowledged the leader after read n arrived, which confirms that read and all earlier ones.
// Reads that a quorum has confirmed are released in order. Any later echo makes up for a lost
// heartbeat.
//
// The leader can also take a number without a read, to learn when a quorum last acknowledged it.
//
// For example, with reads 1 to 4 of which 2 are confirmed, the queue is {3, 4} and position() is 4.
// Echoes of 4 and 3 from two of three voters release read 3.
//
// Follows go.etcd.io/raft read_only.go (the counter scheme of 3.7) and section 6.4 of the thesis.

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "raft/quorum/joint.h"
#include "raft/types.h"

namespace kvorum::raft {

class ReadOnly {
 public:
  // Maximum number of queued reads. Further reads are dropped, and the requester retries.
  static constexpr size_t kMaxWaiting = 1 << 16;
  // Maximum size of a request's context; the server uses eight bytes. Larger requests are dropped,
  // so the product of the two limits bounds the queue's memory.
  static constexpr size_t kMaxContextBytes = 256;

  struct Request {
    Message message;  // The original kReadIndex.
    Index index;      // The highest index that can have been committed when it arrived.
    uint64_t number;
  };

  // Queues a read. Returns false if the queue is full.
  bool Add(Index index, Message message);
  // Takes the next number without queuing a read.
  uint64_t TakeNumber() { return ++last_; }
  // Returns the newest number, which heartbeats carry, or 0 if nothing waits for an echo.
  uint64_t position() const { return waiting_.empty() && confirmed_ == last_ ? 0 : last_; }
  // Returns the highest number that a quorum had echoed at the last call of Advance.
  uint64_t confirmed() const { return confirmed_; }
  // Returns position() encoded as a heartbeat context, which is empty for 0.
  SharedBytes HeartbeatContext() const;
  // Returns the number in an echoed context, or 0 unless that is a number that has been taken.
  uint64_t NumberIn(const SharedBytes& context) const;
  // Records that `from` echoed `context`.
  void ReceiveAck(MemberId from, const SharedBytes& context) {
    ReceiveAck(from, NumberIn(context));
  }
  void ReceiveAck(MemberId from, uint64_t position);
  // Removes and returns, in order, the requests that a quorum of `voters` has confirmed, up to the
  // first that is not `ready`.
  std::vector<Request> Advance(const quorum::JointConfig& voters,
                               absl::FunctionRef<bool(const Request&)> ready);
  size_t waiting() const { return waiting_.size(); }

 private:
  std::deque<Request> waiting_;
  uint64_t last_ = 0;
  uint64_t confirmed_ = 0;
  std::map<MemberId, uint64_t> acks_;
};

}  // namespace kvorum::raft
