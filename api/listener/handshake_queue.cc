#include "api/listener/handshake_queue.h"

#include <sys/socket.h>

#include <string_view>
#include <utility>

namespace kvorum::api {
namespace {

// A client that needs more steps sends its messages in fragments, and loses its precedence.
constexpr int kMaxStepsWithPrecedence = 4;

// Searches the unread ClientHello for ALPN names without parsing it. A wrong result only changes
// the order of handshakes.
bool OffersOnlyHttp2(int fd) {
  std::array<char, 4096> bytes;
  const ssize_t n = recv(fd, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_PEEK);
  const std::string_view hello(bytes.data(), n < 0 ? 0 : static_cast<size_t>(n));
  return hello.find("\2h2") != std::string_view::npos &&
         hello.find("http/1.1") == std::string_view::npos;
}

}  // namespace

tls::Stream::Scheduler HandshakeQueue::SchedulerFor(int fd) {
  return [this, fd, steps = 0, is_grpc = false](std::function<void()> step) mutable {
    if (++steps == 1) is_grpc = OffersOnlyHttp2(fd);
    Steps& queue = queues_[is_grpc ? 1 : 0];
    const bool precedes = steps > 1 && steps <= kMaxStepsWithPrecedence;
    queue.insert(precedes ? queue.begin() : queue.end(), std::move(step));
    if (!running_) Run();
  };
}

Detached HandshakeQueue::Run() {
  const EventLoop::Hold hold(&loop_);
  running_ = true;
  for (size_t turn = 0; !queues_[0].empty() || !queues_[1].empty(); turn = 1 - turn) {
    Steps& queue = queues_[turn];
    if (queue.empty()) continue;
    co_await loop_.Yield();
    loop_.Flush();  // Responses must not wait for a handshake.
    const std::function<void()> step = std::move(queue.front());
    queue.pop_front();
    step();
  }
  running_ = false;
}

}  // namespace kvorum::api
