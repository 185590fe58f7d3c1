#pragma once
// The queue of ReadIndex requests that wait for a quorum to confirm the leader's leadership.
//
// Reads are numbered from 1 within one term of leadership. Each heartbeat carries the number of the
// newest read (eight bytes, little-endian), and followers echo it. A voter that echoes n has
// acknowledged the leader after read n arrived, which confirms that read and all earlier ones.
// Reads that a quorum has confirmed are released in order. Any later echo makes up for a lost
// heartbeat.
//
// For example, with reads 1 to 4 of which 2 are confirmed, the queue is {3, 4} and position() is 4.
// Echoes of 4 and 3 from two of three voters release read 3.
//
// Follows go.etcd.io/raft read_only.go (the counter scheme of 3.7) and section 6.4 of the thesis.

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
    Index index;      // The commit index when it arrived.
  };

  // Queues a read. Returns false if the queue is full.
  bool Add(Index committed, Message message);
  // Returns the number of the newest read, which heartbeats carry, or 0 if the queue is empty.
  uint64_t position() const { return waiting_.empty() ? 0 : confirmed_ + waiting_.size(); }
  // Returns position() encoded as a heartbeat context, which is empty for 0.
  SharedBytes HeartbeatContext() const;
  // Records that `from` echoed `context`. Ignores a context that is not eight bytes long.
  void ReceiveAck(MemberId from, const SharedBytes& context);
  void ReceiveAck(MemberId from, uint64_t position);
  // Removes and returns, in order, the requests that a quorum of `voters` has confirmed.
  std::vector<Request> Advance(const quorum::JointConfig& voters);
  size_t waiting() const { return waiting_.size(); }

 private:
  std::deque<Request> waiting_;
  uint64_t confirmed_ = 0;  // Number of reads released so far.
  std::map<MemberId, uint64_t> acks_;
};

}  // namespace kvorum::raft
