#include "net/http/acceptor.h"

#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <optional>
#include <utility>

#include <boost/asio/io_context.hpp>

#include "base/check.h"
#include "net/http/socket.h"

namespace kvorum::http {

namespace asio = boost::asio;
using boost::system::error_code;

namespace {

constexpr Duration kAcceptPause = std::chrono::milliseconds(100);

}  // namespace

class Acceptor::Listener final : public Closable, public std::enable_shared_from_this<Listener> {
 public:
  Listener(Acceptor* acceptor, bool is_secure)
      : loop_(acceptor->loop_),
        acceptor_(acceptor),
        is_secure_(is_secure),
        socket_(loop_->context()),
        pause_(loop_.get()) {}

  void Start(int fd) {
    StatusOr<tls::Stream::Socket> socket = AdoptSocket(loop_->context(), fd);
    if (!socket.ok()) return;
    socket_ = *std::move(socket);
    Accept();
  }
  void Close() override {
    acceptor_ = nullptr;
    error_code ignored;
    socket_.close(ignored);
  }

 private:
  void Accept() {
    socket_.async_wait(asio::socket_base::wait_read, [self = shared_from_this()](error_code error) {
      if (self->acceptor_ != nullptr && !error) self->OnReadable();
    });
  }
  void OnReadable() {
    const int fd = accept4(socket_.native_handle(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    const bool exhausted =
        fd < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM);
    if (fd >= 0) acceptor_->Accepted(fd, is_secure_);
    if (exhausted) {
      pause_.After(kAcceptPause, [self = shared_from_this()] { self->Accept(); });
    } else {
      Accept();
    }
  }

  const std::shared_ptr<IoLoop> loop_;  // outlives the socket
  Acceptor* acceptor_;                  // null once closed
  const bool is_secure_;
  tls::Stream::Socket socket_;  // The listening socket, used only to wait for readability.
  Timer pause_;
};

Acceptor::Acceptor(std::shared_ptr<IoLoop> loop, Server* server,
                   TlsHandshaker::Options handshake_options)
    : loop_(std::move(loop)), server_(*server), handshake_options_(std::move(handshake_options)) {}

Acceptor::~Acceptor() = default;

void Acceptor::Start(const std::vector<ListeningSocket>& sockets) {
  for (const ListeningSocket& socket : sockets) {
    CHECK(handshake_options_.context != nullptr || !socket.is_secure);
    listeners_.push_back(std::make_shared<Listener>(this, socket.is_secure));
    loop_->Track(listeners_.back());
    listeners_.back()->Start(socket.fd);
  }
}

void Acceptor::Accepted(int fd, bool is_secure) {
  if (stopped_ || server_.state()->connections + handshakers_.size() >= kMaxConnections) {
    ::close(fd);
    return;
  }
  SetPeerSocketOptions(fd);
  StatusOr<tls::Stream::Socket> socket = AdoptSocket(loop_->context(), fd);
  if (!socket.ok()) return;
  if (!is_secure) {
    server_.Serve(tls::Stream(*std::move(socket)));
    return;
  }
  const auto handshaker = std::make_shared<TlsHandshaker>(*std::move(socket), handshake_options_);
  handshakers_.insert(handshaker);
  handshaker->Start([this, key = std::weak_ptr(handshaker)](std::optional<tls::Stream> stream) {
    handshakers_.erase(key.lock());
    if (stream) server_.Serve(*std::move(stream));
  });
}

void Acceptor::Stop() {
  stopped_ = true;
  for (const auto& listener : listeners_) listener->Close();
  for (const auto& handshaker : std::exchange(handshakers_, {})) handshaker->Close();
}

}  // namespace kvorum::http
