#pragma once
// HandshakeQueue runs the steps of TLS handshakes as background work of an event loop. A step takes
// about a millisecond, so thousands of clients that reconnect at once would otherwise stall the
// loop.
//
// gRPC clients, which offer only HTTP/2 in their ClientHello, wait in one queue, and all others in
// a second one. The queues take turns, so an HTTPS probe does not wait for the reconnecting
// clients. Within a queue, a handshake that has begun continues before another one begins.
//
// Threads: the event loop's thread.

#include <array>
#include <deque>
#include <functional>

#include "api/async/event_loop.h"
#include "api/async/task.h"
#include "net/tls/session/stream.h"

namespace kvorum::api {

class HandshakeQueue {
 public:
  // `loop` must finish before this object is destroyed.
  explicit HandshakeQueue(EventLoop* loop) : loop_(*loop) {}
  HandshakeQueue(const HandshakeQueue&) = delete;

  // Returns the scheduler for the handshake on the socket `fd`.
  tls::Stream::Scheduler SchedulerFor(int fd);

 private:
  using Steps = std::deque<std::function<void()>>;

  Detached Run();

  EventLoop& loop_;
  std::array<Steps, 2> queues_;  // The second one is for gRPC clients.
  bool running_ = false;
};

}  // namespace kvorum::api
