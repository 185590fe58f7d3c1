#include "api/listener/port_mux.h"

#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include "api/listener/handshake_queue.h"
#include "api/listener/socket.h"
#include "base/log/log.h"
#include "base/net/socket_file.h"
#include "net/http/socket.h"
#include "net/http/tls_handshaker.h"

namespace kvorum::api {

namespace asio = boost::asio;
using boost::system::error_code;

namespace {

constexpr std::string_view kPrefaceStart = "PRI";
constexpr char kTlsHandshakeByte = 0x16;
constexpr auto kAcceptPause = std::chrono::milliseconds(100);
constexpr int kAcceptsPerWake = 64;
constexpr rlim_t kMaxDescriptors = 1 << 20;

}  // namespace

int DescriptorLimit() {
  rlimit limit = {};
  getrlimit(RLIMIT_NOFILE, &limit);
  return static_cast<int>(std::min(limit.rlim_cur, kMaxDescriptors)) - kReservedDescriptors;
}

Protocol Sniff(std::string_view first_bytes) {
  if (first_bytes.empty()) return Protocol::kUnknown;
  if (first_bytes[0] == kTlsHandshakeByte) return Protocol::kTls;
  const size_t seen = std::min(first_bytes.size(), kPrefaceStart.size());
  if (first_bytes.substr(0, seen) != kPrefaceStart.substr(0, seen)) return Protocol::kHttp;
  return seen == kPrefaceStart.size() ? Protocol::kGrpc : Protocol::kUnknown;
}

// The connections of one event loop whose protocol is not known yet. Used on that loop's thread.
struct PortMux::Dispatcher : std::enable_shared_from_this<Dispatcher> {
  Dispatcher(EventLoop* loop, Duration sniff_timeout)
      : io(loop->io()), sniff_timeout(sniff_timeout), handshake_steps(loop) {}

  // Takes ownership of `fd`.
  void Take(int fd, const ListenOptions& options);
  void StartHandshake(int fd, const ListenOptions& options);
  void Route(Stream stream, const ListenOptions& options);
  void Stop();

  asio::io_context& io;
  const Duration sniff_timeout;
  Sinks sinks;
  // The number of connections that are on their way here, being sniffed or in a handshake. Any
  // thread.
  std::atomic<size_t> pending = 0;
  std::set<std::shared_ptr<Sniffer>> sniffers;
  std::map<uint64_t, std::shared_ptr<http::TlsHandshaker>> handshakers;
  uint64_t next_handshaker = 0;
  HandshakeQueue handshake_steps;
};

void PortMux::Dispatcher::StartHandshake(int fd, const ListenOptions& options) {
  StatusOr<Stream::Socket> socket = http::AdoptSocket(io, fd);
  if (!socket.ok()) return;
  const uint64_t id = next_handshaker++;
  const auto handshaker = std::make_shared<http::TlsHandshaker>(
      *std::move(socket),
      http::TlsHandshaker::Options{.context = options.tls.get(),
                                   .lookups = options.lookups,
                                   .schedule = handshake_steps.SchedulerFor(fd)});
  handshakers.emplace(id, handshaker);
  ++pending;
  handshaker->Start([this, id, options](std::optional<Stream> stream) {
    handshakers.erase(id);
    if (stream) Route(*std::move(stream), options);
    --pending;
  });
}

void PortMux::Dispatcher::Route(Stream stream, const ListenOptions& options) {
  if (stream.session()->alpn() == "h2") {
    sinks.http2(std::move(stream), options);
  } else if (options.http) {
    sinks.http(std::move(stream), "");
  }
}

// Reads the first bytes of one connection until its protocol is known.
class PortMux::Sniffer : public std::enable_shared_from_this<PortMux::Sniffer> {
 public:
  Sniffer(std::shared_ptr<Dispatcher> dispatcher, const ListenOptions& options)
      : dispatcher_(std::move(dispatcher)),
        options_(options),
        socket_(dispatcher_->io),
        timer_(dispatcher_->io) {}

  // Takes ownership of `fd`.
  void Start(int fd) {
    if (const Status watched = WatchSocket(fd, &socket_); !watched.ok()) {
      LOG_WARN("closed a connection that could not be added to the event loop", {"error", watched});
      return Leave();
    }
    timer_.expires_after(dispatcher_->sniff_timeout);
    timer_.async_wait([self = shared_from_this()](error_code error) {
      if (!error) self->Close();
    });
    WaitForBytes();
  }
  void Close() {
    error_code ignored;
    socket_.close(ignored);
    timer_.cancel();
  }

 private:
  void WaitForBytes() {
    socket_.async_wait(asio::posix::stream_descriptor::wait_read,
                       [self = shared_from_this()](error_code error) {
                         if (error || !self->ReadSome()) self->Close();
                         if (!self->socket_.is_open()) self->Leave();
                       });
  }
  // Returns false if the connection must be closed. The bytes read here are passed to the sink.
  bool ReadSome() {
    char bytes[kPrefaceStart.size()];
    const int fd = socket_.native_handle();
    if (options_.tls != nullptr && read_.empty()) {
      const ssize_t n = recv(fd, bytes, 1, MSG_DONTWAIT | MSG_PEEK);
      if (n == 1 && Sniff({bytes, 1}) == Protocol::kTls) {
        timer_.cancel();
        dispatcher_->StartHandshake(socket_.release(), options_);
        return true;
      }
    }
    const ssize_t n = recv(fd, bytes, kPrefaceStart.size() - read_.size(), MSG_DONTWAIT);
    if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR)) return false;
    if (n > 0) read_.append(bytes, static_cast<size_t>(n));
    switch (Sniff(read_)) {
      case Protocol::kUnknown:
        WaitForBytes();
        return true;
      case Protocol::kTls:
        return false;
      case Protocol::kGrpc:
        if (!options_.grpc) return false;
        timer_.cancel();
        dispatcher_->sinks.grpc(socket_.release(), std::move(read_));
        return true;
      case Protocol::kHttp:
        return options_.http && ToHttp();
    }
    return false;
  }
  bool ToHttp() {
    timer_.cancel();
    StatusOr<Stream::Socket> socket = http::AdoptSocket(dispatcher_->io, socket_.release());
    if (socket.ok()) dispatcher_->sinks.http(Stream(*std::move(socket)), std::move(read_));
    return true;
  }
  void Leave() { dispatcher_->pending -= dispatcher_->sniffers.erase(shared_from_this()); }

  const std::shared_ptr<Dispatcher> dispatcher_;
  const ListenOptions options_;
  asio::posix::stream_descriptor socket_;
  asio::steady_timer timer_;
  std::string read_;
};

void PortMux::Dispatcher::Take(int fd, const ListenOptions& options) {
  if (!options.plain) return StartHandshake(fd, options);
  const auto sniffer = std::make_shared<Sniffer>(shared_from_this(), options);
  sniffers.insert(sniffer);
  ++pending;
  sniffer->Start(fd);
}

void PortMux::Dispatcher::Stop() {
  for (const auto& sniffer : sniffers) sniffer->Close();
  for (const auto& [id, handshaker] : std::exchange(handshakers, {})) handshaker->Close();
}

// Runs on the first event loop.
class PortMux::Listener {
 public:
  Listener(PortMux* mux, ListeningSocket socket, const ListenOptions& options)
      : mux_(*mux),
        options_(options),
        socket_(std::move(socket)),
        descriptor_(mux->loops_[0].io()),
        pause_(mux->loops_[0].io()),
        descriptor_limit_(DescriptorLimit()) {}

  // Must be called first. After an error the listener is unusable.
  Status Open() { return WatchSocket(socket_.fd, &descriptor_); }
  const std::string& address() const { return socket_.address; }
  void Start() {
    descriptor_.async_wait(asio::posix::stream_descriptor::wait_read, [this](error_code error) {
      if (!error && descriptor_.is_open()) AcceptAll();
    });
  }
  ListeningSocket Release() {
    descriptor_.release();
    pause_.cancel();
    return socket_;
  }
  void Close() {
    if (!descriptor_.is_open()) return;
    error_code ignored;
    descriptor_.close(ignored);
    pause_.cancel();
    if (socket_.is_unix) RemoveSocketFile(socket_.address);
  }

 private:
  void AcceptAll() {
    for (int i = 0; i < kAcceptsPerWake; ++i) {
      const int fd = AcceptConnection(socket_);
      if (fd < 0 && (errno == EINTR || errno == ECONNABORTED)) continue;
      if (fd < 0 && (errno == EAGAIN || errno == EWOULDBLOCK)) break;
      // The kernel assigns the lowest free descriptor, so its number shows how many are in use.
      if (fd < 0 || fd >= descriptor_limit_) {
        if (fd >= 0) close(fd);
        Pause();
        return;
      }
      mux_.Assign(fd, options_);
    }
    Start();
  }
  void Pause() {
    LOG_WARN("too many open connections, pausing accept", {"address", socket_.address});
    pause_.expires_after(kAcceptPause);
    pause_.async_wait([this](error_code error) {
      if (!error && descriptor_.is_open()) Start();
    });
  }

  PortMux& mux_;
  const ListenOptions options_;
  const ListeningSocket socket_;
  asio::posix::stream_descriptor descriptor_;
  asio::steady_timer pause_;
  const int descriptor_limit_;
};

PortMux::PortMux(EventLoops* loops, Duration sniff_timeout) : loops_(*loops) {
  for (size_t i = 0; i < loops_.size(); ++i) {
    dispatchers_.push_back(std::make_shared<Dispatcher>(&loops_[i], sniff_timeout));
  }
}

PortMux::~PortMux() {
  // A sniffer keeps its dispatcher alive.
  for (const auto& dispatcher : dispatchers_) dispatcher->sniffers.clear();
}

Status PortMux::Open(const std::string& url, const ListenOptions& options) {
  ASSIGN_OR_RETURN(ListeningSocket socket, OpenListeningSocket(url, options.reuse_port));
  auto listener = std::make_unique<Listener>(this, std::move(socket), options);
  RETURN_IF_ERROR(listener->Open(), "listen " + url);
  listeners_.push_back(std::move(listener));
  return absl::OkStatus();
}

Status PortMux::TakeOver(PortMux& other, const ListenOptions& options) {
  ListeningSocket socket;
  other.loops_.RunOn(0, [&] { socket = other.listeners_.at(listeners_.size())->Release(); });
  return listeners_.emplace_back(std::make_unique<Listener>(this, socket, options))->Open();
}

std::vector<std::string> PortMux::addresses() const {
  std::vector<std::string> addresses;
  for (const auto& listener : listeners_) addresses.push_back(listener->address());
  return addresses;
}

void PortMux::Start(std::vector<Sinks> sinks) {
  for (size_t i = 0; i < dispatchers_.size(); ++i) dispatchers_[i]->sinks = std::move(sinks.at(i));
  loops_.RunOn(0, [this] {
    for (const auto& listener : listeners_) listener->Start();
  });
}

void PortMux::Assign(int fd, const ListenOptions& options) {
  size_t best = 0;
  size_t fewest = SIZE_MAX;
  for (size_t i = 0; i < dispatchers_.size(); ++i) {
    const size_t loop = (next_loop_ + i) % dispatchers_.size();
    const size_t connections =
        dispatchers_[loop]->pending + dispatchers_[loop]->sinks.connections();
    if (connections >= fewest) continue;
    best = loop;
    fewest = connections;
  }
  next_loop_ = best + 1;
  Dispatcher* const dispatcher = dispatchers_[best].get();
  ++dispatcher->pending;
  asio::post(dispatcher->io, [dispatcher, fd, options] {
    dispatcher->Take(fd, options);
    --dispatcher->pending;
  });
}

// Each loop first takes the connections that were already assigned to it.
void PortMux::Stop() {
  loops_.RunOn(0, [this] {
    for (const auto& listener : listeners_) listener->Close();
  });
  loops_.RunOnEach([this](size_t loop) { dispatchers_[loop]->Stop(); });
}

}  // namespace kvorum::api
