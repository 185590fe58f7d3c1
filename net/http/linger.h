#pragma once
// Linger: decides when the socket of a closing connection can be closed without losing a response.
//
// A successful write only queues bytes in the kernel. If input is unread at close(), or arrives
// later, the kernel sends a reset and discards the bytes that are still queued. HTTP/2 clients send
// window updates and pings for as long as they read. So a closing connection flushes its output,
// calls shutdown(SHUT_WR) and discards input until one of these happens:
//   - the client closes its side;
//   - the output has been acknowledged and the client has been silent for the quiet period;
//   - the output has made no progress for kStallTimeout.
//
// Threads: one at a time.

#include <cstddef>

#include "base/clock.h"

namespace kvorum::http {

// Output that has not reached the client yet.
struct PendingOutput {
  // Adds the bytes in the send queue of the socket `fd` to those that are not written yet.
  static PendingOutput Of(int fd, size_t unwritten_bytes);

  // Returns whether it may include a response. The last few unacknowledged bytes do not count: they
  // are GOAWAY and PING frames and the end of the stream, which a dead host never acknowledges.
  bool has_backlog() const { return unwritten_bytes > 0 || unacknowledged_bytes > 256; }
  bool operator==(const PendingOutput&) const = default;

  size_t unwritten_bytes = 0;
  size_t unacknowledged_bytes = 0;
};

class Linger {
 public:
  static constexpr Duration kStallTimeout = std::chrono::seconds(30);
  // A client that sends more than this stays connected only while the output makes progress.
  static constexpr size_t kMaxDiscardedBytes = 1 << 20;

  Linger(Duration quiet_period, TimePoint now);

  // Records input that was discarded.
  void OnInput(size_t bytes, TimePoint now);
  bool is_flooded() const { return discarded_bytes_ > kMaxDiscardedBytes; }
  // Returns whether to close the socket now. Call it every check_interval().
  bool ShouldClose(const PendingOutput& pending, TimePoint now);
  Duration check_interval() const;

 private:
  const Duration quiet_period_;
  TimePoint last_activity_;  // Last input, or last check that found an output backlog.
  TimePoint last_progress_;  // Last change of the pending output.
  PendingOutput pending_;    // at the last check
  size_t discarded_bytes_ = 0;
};

}  // namespace kvorum::http
