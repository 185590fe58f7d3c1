#include "api/listener/port_mux.h"

#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/steady_timer.hpp>

#include "api/listener/socket.h"
#include "base/log/log.h"
#include "base/net/socket_file.h"
#include "server/http/socket.h"
#include "server/http/tls_handshaker.h"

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

struct PortMux::State {
  asio::io_context* io;
  Duration sniff_timeout;
  Sinks sinks;
  bool stopped = false;
  std::vector<std::unique_ptr<Listener>> listeners;
  std::set<std::shared_ptr<Sniffer>> sniffers;
  // Handshakes in progress.
  std::map<uint64_t, std::shared_ptr<server::http::TlsHandshaker>> handshakers;
  uint64_t next_handshaker = 0;

  void StartHandshake(int fd, const ListenOptions& options);
  void Route(Stream stream, const ListenOptions& options);
};

void PortMux::State::StartHandshake(int fd, const ListenOptions& options) {
  StatusOr<Stream::Socket> socket = server::http::AdoptSocket(*io, fd);
  if (!socket.ok()) return;
  const uint64_t id = next_handshaker++;
  const auto handshaker = std::make_shared<server::http::TlsHandshaker>(
      *std::move(socket), server::http::TlsHandshaker::Options{.context = options.tls.get(),
                                                               .lookups = options.lookups});
  handshakers.emplace(id, handshaker);
  handshaker->Start([this, id, options](std::optional<Stream> stream) {
    handshakers.erase(id);
    if (stream) Route(*std::move(stream), options);
  });
}

void PortMux::State::Route(Stream stream, const ListenOptions& options) {
  if (stream.session()->alpn() == "h2") {
    sinks.http2(std::move(stream), options);
  } else if (options.http) {
    sinks.http(std::move(stream), "");
  }
}

// Reads the first bytes of one connection until its protocol is known. Runs on the I/O thread.
class PortMux::Sniffer : public std::enable_shared_from_this<PortMux::Sniffer> {
 public:
  Sniffer(std::shared_ptr<State> state, const ListenOptions& options)
      : state_(std::move(state)), options_(options), socket_(*state_->io), timer_(*state_->io) {}

  // Takes ownership of `fd`.
  void Start(int fd) {
    if (const Status watched = WatchSocket(fd, &socket_); !watched.ok()) {
      LOG_WARN("closed a connection that could not be added to the event loop", {"error", watched});
      return Leave();
    }
    timer_.expires_after(state_->sniff_timeout);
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
        state_->StartHandshake(socket_.release(), options_);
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
        state_->sinks.grpc(socket_.release(), std::move(read_));
        return true;
      case Protocol::kHttp:
        return options_.http && ToHttp();
    }
    return false;
  }
  bool ToHttp() {
    timer_.cancel();
    StatusOr<Stream::Socket> socket = server::http::AdoptSocket(*state_->io, socket_.release());
    if (socket.ok()) state_->sinks.http(Stream(*std::move(socket)), std::move(read_));
    return true;
  }
  void Leave() { state_->sniffers.erase(shared_from_this()); }

  const std::shared_ptr<State> state_;
  const ListenOptions options_;
  asio::posix::stream_descriptor socket_;
  asio::steady_timer timer_;
  std::string read_;
};

class PortMux::Listener {
 public:
  Listener(asio::io_context* io, ListeningSocket socket, const ListenOptions& options)
      : options_(options),
        socket_(std::move(socket)),
        descriptor_(*io),
        pause_(*io),
        descriptor_limit_(DescriptorLimit()) {}

  // Must be called first. After an error the listener is unusable.
  Status Open() { return WatchSocket(socket_.fd, &descriptor_); }
  const std::string& address() const { return socket_.address; }
  void Start(const std::shared_ptr<State>& state) {
    descriptor_.async_wait(asio::posix::stream_descriptor::wait_read,
                           [this, state](error_code error) {
                             if (!error && !state->stopped) AcceptAll(state);
                           });
  }
  void Close() {
    error_code ignored;
    descriptor_.close(ignored);
    pause_.cancel();
    if (socket_.is_unix) RemoveSocketFile(socket_.address);
  }

 private:
  void AcceptAll(const std::shared_ptr<State>& state) {
    for (int i = 0; i < kAcceptsPerWake; ++i) {
      const int fd = AcceptConnection(socket_);
      if (fd < 0 && (errno == EINTR || errno == ECONNABORTED)) continue;
      if (fd < 0 && (errno == EAGAIN || errno == EWOULDBLOCK)) break;
      // The kernel assigns the lowest free descriptor, so its number shows how many are in use.
      if (fd < 0 || fd >= descriptor_limit_) {
        if (fd >= 0) close(fd);
        Pause(state);
        return;
      }
      if (!options_.plain) {
        state->StartHandshake(fd, options_);
        continue;
      }
      auto sniffer = std::make_shared<Sniffer>(state, options_);
      state->sniffers.insert(sniffer);
      sniffer->Start(fd);
    }
    Start(state);
  }
  void Pause(const std::shared_ptr<State>& state) {
    LOG_WARN("too many open connections, pausing accept", {"address", socket_.address});
    pause_.expires_after(kAcceptPause);
    pause_.async_wait([this, state](error_code error) {
      if (!error && !state->stopped) Start(state);
    });
  }

  const ListenOptions options_;
  const ListeningSocket socket_;
  asio::posix::stream_descriptor descriptor_;
  asio::steady_timer pause_;
  const int descriptor_limit_;
};

PortMux::PortMux(asio::io_context* io, Duration sniff_timeout) : state_(std::make_shared<State>()) {
  state_->io = io;
  state_->sniff_timeout = sniff_timeout;
}

PortMux::~PortMux() {
  // These own the I/O objects, whose pending handlers keep the state alive.
  state_->listeners.clear();
  state_->sniffers.clear();
  state_->handshakers.clear();
}

Status PortMux::Open(const std::string& url, const ListenOptions& options) {
  ASSIGN_OR_RETURN(ListeningSocket socket, OpenListeningSocket(url, options.reuse_port));
  auto listener = std::make_unique<Listener>(state_->io, std::move(socket), options);
  RETURN_IF_ERROR(listener->Open(), "listen " + url);
  state_->listeners.push_back(std::move(listener));
  return absl::OkStatus();
}

std::vector<std::string> PortMux::addresses() const {
  std::vector<std::string> addresses;
  for (const auto& listener : state_->listeners) addresses.push_back(listener->address());
  return addresses;
}

void PortMux::Start(Sinks sinks) {
  state_->sinks = std::move(sinks);
  for (const auto& listener : state_->listeners) listener->Start(state_);
}

void PortMux::Stop() {
  if (std::exchange(state_->stopped, true)) return;
  for (const auto& listener : state_->listeners) listener->Close();
  for (const auto& sniffer : state_->sniffers) sniffer->Close();
  for (const auto& [id, handshaker] : std::exchange(state_->handshakers, {})) handshaker->Close();
}

}  // namespace kvorum::api
