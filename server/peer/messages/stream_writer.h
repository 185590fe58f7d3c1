#pragma once
// StreamWriter writes one kind of stream to one peer. The peer dials, and the stream is the
// unending response to its request. A new connection replaces the previous one.
//
//   detached --Attach--> attached --closed, failed, replaced, Stop--> detached
//
// A stream that is replaced, or whose TLS session drains, ends between two writes if it can. Its
// queued messages then go to the next stream, because Raft does not repeat forwarded proposals.
//
// A thread with a WakeupBatch writes its own small messages when it flushes, which saves waking the
// accept loop. That loop writes everything else, and whatever the socket does not accept at once.
//
// Threads: Push on any thread, the rest on the accept loop. Follows etcd rafthttp/stream.go.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <memory>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "net/http/exchange.h"
#include "net/http/io_loop.h"
#include "raft/types.h"
#include "server/peer/codec/stream_codec.h"
#include "server/peer/link/peer_context.h"
#include "server/peer/link/peer_status.h"
#include "server/peer/messages/message_queue.h"

namespace kvorum::server::peer {

// Returns etcd's name for `kind`, as used in log lines.
std::string_view StreamName(StreamKind kind);

class StreamWriter : public std::enable_shared_from_this<StreamWriter> {
 public:
  StreamWriter(const PeerContext* context, MemberId to, StreamKind kind,
               std::shared_ptr<PeerStatus> status);

  // Queues `message`. Returns kClosed if no connection is attached or expected, or if it is stale.
  MessageQueue::Result Push(raft::Message&& message);

  // Starts the stream as the response to `exchange`.
  void Attach(std::shared_ptr<http::Exchange> exchange);
  bool attached() const { return exchange_ != nullptr; }
  void Stop();

 private:
  struct Batch;

  // Writes the queued messages if they are small and no other thread is writing. Any thread.
  void SendOrPost();
  void PostPump();
  // Writes until the socket would block or the queue is empty.
  void Pump();
  // Returns false if the queue was empty, a write is pending or no connection is attached.
  bool WriteNext() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Write(std::string bytes, size_t counted_bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnWritten(const Status& status, size_t counted_bytes);
  void Heartbeat();
  void ScheduleHeartbeat();
  // Returns true if this process has paused for so long that the peer may have closed the stream.
  // A write would still succeed, and lose its messages; Raft does not repeat forwarded proposals.
  bool IsStale() const;
  // Marks the peer inactive and detaches after the connection has failed or closed.
  void Lost(std::string_view action, std::string_view reason);
  // Ends the stream so that the peer redials, now or after the pending write.
  void Drain();
  // Ends the stream and keeps the queue open. Returns false, with no effect, during a write.
  // REQUIRES: a connection is attached.
  bool EndBetweenWrites();
  // Closes the connection and drops its queued messages. Returns true if one was attached.
  bool Detach();

  const PeerContext* const context_;
  const MemberId to_;
  const StreamKind kind_;
  const std::shared_ptr<PeerStatus> status_;
  MessageQueue queue_{kStreamQueueMessages, kStreamQueueBytes};
  absl::Mutex mutex_;
  // Null while detached. Only the accept loop changes it, under `mutex_`, and reads it without.
  std::shared_ptr<http::Exchange> exchange_;
  std::unique_ptr<StreamEncoder> encoder_ ABSL_GUARDED_BY(mutex_);  // Belongs to `exchange_`.
  bool writing_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopped_ = false;
  http::Timer heartbeat_;
  std::atomic<TimePoint> stale_at_ = TimePoint::max();  // Each heartbeat postpones it.
};

}  // namespace kvorum::server::peer
