#include "net/http/client/client_connection.h"

#include <unistd.h>

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/local/stream_protocol.hpp>

#include "base/net/ip_address.h"
#include "base/net/socket_address.h"
#include "base/strings.h"
#include "net/http/client/proxy_selector.h"
#include "net/http/client/source_addresses.h"
#include "net/http/message_stream.h"
#include "net/http/socket.h"
#include "net/tls/session/certificate_failure.h"

namespace kvorum::http {

namespace asio = boost::asio;
using boost::system::error_code;

namespace {

// Returns the addresses of a host that needs no lookup. As in Go, an empty or unspecified host
// means the local system.
std::vector<asio::ip::address> LiteralAddresses(const std::string& host) {
  const std::optional<std::string> ip = CanonicalIp(host.empty() ? "0.0.0.0" : host);
  error_code invalid;
  const asio::ip::address address = asio::ip::make_address(ip.value_or(""), invalid);
  if (invalid) return {};
  if (*ip == "::") return {address, asio::ip::address_v4::any()};
  return {address};
}

// Moves the first address of the other family to the second place, so that it is tried in time
// even if the preferred family has no connectivity.
void PromoteOtherFamily(std::vector<asio::ip::address>* addresses) {
  const auto other = std::find_if(addresses->begin(), addresses->end(), [&](const auto& address) {
    return address.is_v4() != addresses->front().is_v4();
  });
  if (other != addresses->end()) std::rotate(addresses->begin() + 1, other, other + 1);
}

class Connection final : public ClientConnection, public std::enable_shared_from_this<Connection> {
 public:
  Connection(IoLoop* loop, const DialOptions& options)
      : loop_(loop->shared_from_this()),
        options_(options),
        deadline_(loop),
        attempt_timer_(loop),
        http_(tls::Stream(asio::generic::stream_protocol::socket(loop->context())),
              kMaxResponseHeaderBytes) {}

  void Connect(const Url& url, Duration timeout, Done done) override {
    http_.SetOwner(weak_from_this());
    done_ = std::move(done);
    url_ = url;
    proxy_ = options_.proxies == nullptr ? nullptr : options_.proxies->Select(url);
    if (proxy_ != nullptr && !proxy_->status.ok()) return FailToDial(proxy_->status.message());
    Dial(proxy_ == nullptr ? url : proxy_->url, timeout);
  }

  void Send(std::shared_ptr<const std::string> bytes, Duration timeout, Done done) override {
    const asio::const_buffer all = asio::buffer(*bytes);
    http_.Write({all}, timeout,
                [self = shared_from_this(), bytes = std::move(bytes),
                 done = std::move(done)](error_code error) { done(self->Failed(error)); });
  }

  void ReadHead(Duration timeout, Done done) override {
    http_.ReadHead(timeout, [self = shared_from_this(), timeout, done = std::move(done)](
                                error_code error) { self->OnHead(error, timeout, done); });
  }

  bool refused() const override { return refused_; }
  int status() const override { return static_cast<int>(http_.parser().get().result_int()); }
  const Headers& headers() const override { return headers_; }

  void ReadSome(Duration timeout, std::function<void(StatusOr<std::string_view>)> done) override {
    if (http_.parser().is_done()) {
      loop_->Post(
          [self = shared_from_this(), done = std::move(done)] { done(std::string_view()); });
      return;
    }
    http_.ReadChunk(timeout, [self = shared_from_this(), done = std::move(done)](
                                 error_code error, std::string_view chunk) {
      const Status status = self->Failed(error);
      done(status.ok() ? StatusOr<std::string_view>(chunk) : status);
    });
  }

  bool reusable() const override {
    return !closed_ && http_.has_parser() && http_.parser().is_done() &&
           http_.parser().keep_alive() && !draining();
  }
  bool draining() const override { return http_.draining(); }

  void Close() override {
    closed_ = true;
    if (std::exchange(looking_up_, false)) {  // The lookup continues, and its result is ignored.
      loop_->Post([self = shared_from_this()] { self->Connected(asio::error::operation_aborted); });
    }
    http_.Close();
  }

 private:
  struct Attempt {
    asio::generic::stream_protocol::endpoint to;
    asio::ip::tcp::endpoint tcp;  // Equals `to`, except for a Unix socket.
    std::string from;             // The address that `sources_` has selected, if any.
    bool is_fallback = false;     // An attempt with `from` has preceded it.
  };

  // After a rejection, the next connection uses the other of the two source addresses, because the
  // peer may resolve this member's name differently.
  void NoteVerdict(bool accepted) {
    if (sources_ == nullptr || next_attempt_ == 0) return;
    const Attempt& attempt = attempts_[next_attempt_ - 1];
    if (accepted && !attempt.is_fallback) return;
    sources_->SetPrefersDefault(attempt.tcp, accepted || !attempt.from.empty());
  }

  // Closes the connection on any error, and converts the error to a Status.
  Status Failed(error_code error) {
    if (error && closed_) error = asio::error::operation_aborted;
    if (error) Close();
    Status status = http_.StatusOf(error);
    const tls::Session* const session = absl::IsUnavailable(status) ? http_.session() : nullptr;
    if (session == nullptr || !tls::FailedOnCertificate(*session)) return status;
    NoteVerdict(false);
    return tls::AsCertificateFailure(std::move(status));
  }

  void Dial(const Url& url, Duration timeout) {
    where_ = url.is_unix() ? "dial unix " + url.socket_path()
                           : "dial tcp " + JoinHostPort(url.hostname(), DialPort(url));
    if (proxy_ != nullptr) where_ = "proxyconnect tcp: " + where_;
    if (loop_->finishing()) closed_ = true;
    if (closed_) {
      loop_->Post([self = shared_from_this()] { self->Connected(asio::error::operation_aborted); });
      return;
    }
    const StatusOr<uint16_t> port = ParsePort(DialPort(url));
    if (!port.ok()) return FailToDial(port.status().message());
    port_ = *port;
    connect_by_ = SystemClock().Now() + timeout;
    deadline_.After(timeout, [self = shared_from_this()] {
      self->timed_out_ = true;
      self->Close();
    });
    if (url.is_unix()) {
      attempts_ = {{.to = asio::local::stream_protocol::endpoint(url.socket_path())}};
      TryNext(asio::error::host_not_found);
      return;
    }
    if (proxy_ == nullptr && url.is_secure()) sources_ = options_.sources.get();
    if (sources_ != nullptr) sources_->Refresh();
    sources_by_ = SystemClock().Now() + timeout / 4;
    const bool is_pinned = proxy_ == nullptr && !options_.remote_address.empty();
    if (auto literal = LiteralAddresses(is_pinned ? options_.remote_address : url.hostname());
        !literal.empty()) {
      TryAddresses({.error = {}, .addresses = std::move(literal)});
      return;
    }
    looking_up_ = true;
    options_.resolver->Find(
        url.hostname(),
        [weak_loop = std::weak_ptr(loop_), weak = weak_from_this()](const Resolver::Found& found) {
          const auto loop = weak_loop.lock();
          if (loop == nullptr) return;
          loop->Post([weak, found] {
            if (const auto self = weak.lock()) self->OnFound(found);
          });
        });
  }

  void OnFound(const Resolver::Found& found) {
    if (std::exchange(looking_up_, false)) TryAddresses(found);  // Skipped if Close came first.
  }

  void TryAddresses(Resolver::Found found) {
    // Only the first connections of a process wait for the addresses of its own names.
    if (sources_ != nullptr && sources_->resolving() && SystemClock().Now() < sources_by_) {
      looking_up_ = true;
      attempt_timer_.After(std::chrono::milliseconds(2),
                           [self = shared_from_this(), found] { self->OnFound(found); });
      return;
    }
    PromoteOtherFamily(&found.addresses);
    std::vector<Attempt> fallbacks;
    for (const asio::ip::address& address : found.addresses) {
      const asio::ip::tcp::endpoint to(address, port_);
      const auto from = sources_ == nullptr ? std::nullopt : sources_->Select(to);
      (from ? fallbacks : attempts_)
          .push_back({.to = to, .tcp = to, .is_fallback = from.has_value()});
      if (from) attempts_.push_back({.to = to, .tcp = to, .from = from->to_string()});
    }
    attempts_.append_range(fallbacks);
    TryNext(found.error ? found.error : asio::error::host_not_found);
  }

  void TryNext(error_code error) {
    if (closed_) error = asio::error::operation_aborted;
    if (closed_ || next_attempt_ == attempts_.size()) {
      Connected(error);
      return;
    }
    const Attempt& attempt = attempts_[next_attempt_++];
    const auto& endpoint = attempt.to;
    error_code failed;
    std::ignore = http_.socket().close(failed);
    failed = http_.socket().open(endpoint.protocol(), failed);
    if (!failed) failed = Bind(attempt);
    if (failed) {
      loop_->Post([self = shared_from_this(), failed] { self->TryNext(failed); });
      return;
    }
    // An address that drops packets must leave time for the next one.
    if (next_attempt_ < attempts_.size()) {
      attempt_timer_.After((connect_by_ - SystemClock().Now()) / 2, [self = shared_from_this()] {
        error_code ignored;
        std::ignore = self->http_.socket().cancel(ignored);
      });
    }
    http_.socket().async_connect(endpoint, [self = shared_from_this()](error_code error) {
      self->attempt_timer_.Cancel();
      if (!error) error = self->ForgetWritability();
      if (error) return self->TryNext(error);
      self->proxy_ == nullptr ? self->Connected({}) : self->OpenTunnel();
    });
  }

  // After a connect, Asio keeps EPOLLOUT in the socket's registration, so each later wait for input
  // would first wake the loop for nothing. This registers the socket anew.
  error_code ForgetWritability() {
    error_code error;
    const int fd = http_.socket().release(error);
    if (error) return error;
    error = http_.socket().assign(attempts_[next_attempt_ - 1].to.protocol(), fd, error);
    if (error) close(fd);
    return error;
  }

  error_code Bind(const Attempt& attempt) {
    error_code failed;
    const std::string& from = attempt.from.empty() ? options_.local_address : attempt.from;
    if (from.empty() || attempt.to.protocol().family() == AF_UNIX) return failed;
    const auto address = asio::ip::make_address(from, failed);
    if (!failed) failed = http_.socket().bind(asio::ip::tcp::endpoint(address, 0), failed);
    return failed;
  }

  // The timeout of Connect covers this exchange with the proxy.
  void OpenTunnel() {
    const std::string target = HostHeader(url_);
    Headers headers;
    if (!proxy_->authorization.empty())
      headers.emplace_back("Proxy-Authorization", proxy_->authorization);
    tunnel_request_ = RequestHead("CONNECT", target, target, headers, BodyFraming());
    http_.Write({asio::buffer(tunnel_request_)}, kNoTimeout,
                [self = shared_from_this()](error_code error) {
                  if (error) return self->Connected(error);
                  self->http_.ReadHead(kNoTimeout,
                                       [self](error_code error) { self->OnTunnelResponse(error); });
                });
  }

  void OnTunnelResponse(error_code error) {
    if (error || status() / 100 == 2) return Connected(error);
    deadline_.Cancel();
    FailToDial(StrCat("proxy ", proxy_->url.host, " responded to CONNECT ", HostHeader(url_),
                      " with status ", status()));
  }

  void FailToDial(absl::string_view reason) {
    loop_->Post([self = shared_from_this(), error = StrCat("dial tcp: ", reason)] {
      self->Close();
      std::exchange(self->done_, nullptr)(absl::UnavailableError(error));
    });
  }

  void Connected(error_code error) {
    deadline_.Cancel();
    // A peer that is down may have closed the last connection only because it was stopping.
    if (error && sources_ != nullptr) {
      for (const Attempt& attempt : attempts_) sources_->SetPrefersDefault(attempt.tcp, false);
    }
    refused_ = proxy_ == nullptr && error == asio::error::connection_refused;
    Status status = Failed(error);
    if (!error) SetPeerSocketOptions(http_.socket().native_handle());
    if (timed_out_) status = absl::DeadlineExceededError("i/o timeout");
    if (status.ok() && url_.is_secure()) {
      Handshake();
    } else {
      std::exchange(done_, nullptr)(WithContext(status, where_));
    }
  }

  void Handshake() {
    StatusOr<std::unique_ptr<tls::Session>> session = NewSession();
    if (!session.ok()) {
      Close();
      std::exchange(done_, nullptr)(tls::AsCertificateFailure(session.status()));
      return;
    }
    http_.Handshake(std::move(*session), options_.handshake_timeout,
                    [self = shared_from_this()](error_code error) {
                      Status status = self->Failed(error);
                      if (absl::IsDeadlineExceeded(status)) {
                        status = absl::DeadlineExceededError("net/http: TLS handshake timeout");
                      }
                      std::exchange(self->done_, nullptr)(status);
                    });
  }

  StatusOr<std::unique_ptr<tls::Session>> NewSession() {
    if (options_.tls == nullptr) return absl::FailedPreconditionError("peer TLS is not configured");
    return tls::Session::NewClient(options_.tls.get(), http_.socket().native_handle(),
                                   TlsServerName(url_));
  }

  void OnHead(error_code error, Duration timeout, const Done& done) {
    if (!error && status() / 100 == 1) {  // Skips interim responses such as "100 Continue".
      ReadHead(timeout, done);
      return;
    }
    if (!error) NoteVerdict(true);
    headers_ = error ? Headers() : http_.parser().TakeHeaders();
    done(Failed(error));
  }

  const std::shared_ptr<IoLoop> loop_;  // outlives the sockets
  const DialOptions options_;
  Url url_;
  const Proxy* proxy_ = nullptr;  // Owned by options_.proxies.
  std::string tunnel_request_;
  uint16_t port_ = 0;
  std::string where_;
  bool looking_up_ = false;
  std::vector<Attempt> attempts_;
  size_t next_attempt_ = 0;
  SourceAddresses* sources_ = nullptr;  // Owned by options_. Null unless it applies.
  TimePoint sources_by_;
  TimePoint connect_by_;
  Timer deadline_;       // Timeout of Connect.
  Timer attempt_timer_;  // abandons the current address
  Done done_;            // Callback of Connect.
  bool timed_out_ = false;
  bool refused_ = false;

  MessageStream</*is_request=*/false> http_;
  Headers headers_;
  bool closed_ = false;
};

}  // namespace

std::shared_ptr<ClientConnection> ClientConnection::New(IoLoop* loop, const DialOptions& options) {
  auto connection = std::make_shared<Connection>(loop, options);
  loop->Track(connection);
  return connection;
}

}  // namespace kvorum::http
