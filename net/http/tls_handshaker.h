#pragma once
// TlsHandshaker performs one server-side TLS handshake on a client, metrics or peer port, and turns
// the accepted socket into a stream.
//
// The handshake is asynchronous and has a timeout, so many can run concurrently. A failure is
// logged as in etcd ("rejected connection on client endpoint"), at debug level if the client simply
// disconnected. Further input from a rejected client is discarded for kTlsRefusedLinger, so that
// the client receives the alert instead of the reset that unread bytes would cause. With
// verify_client_san, comparing the certificate with the client's address may need DNS lookups that
// take seconds. They run on `lookups`, so they do not block other handshakes.
//
// Threads: the io_context's thread. Follows etcd client/pkg/transport/listener_tls.go and
// server/embed/config_logging.go.

#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include <boost/asio/steady_timer.hpp>

#include "base/clock.h"
#include "base/net/socket_address.h"
#include "base/threads/worker_pool.h"
#include "net/tls/session/context.h"
#include "net/tls/session/stream.h"
#include "net/tls/verify/verify.h"

namespace kvorum::http {

inline constexpr Duration kTlsHandshakeTimeout = std::chrono::seconds(10);
inline constexpr Duration kTlsRefusedLinger = std::chrono::milliseconds(500);

class TlsHandshaker : public std::enable_shared_from_this<TlsHandshaker> {
 public:
  using Stream = tls::Stream;
  struct Options {
    tls::Context* context = nullptr;
    WorkerPool* lookups = nullptr;  // May be null unless verify_client_san is set.
    const char* port = "client";    // "client" or "peer", for log lines.
    Duration timeout = kTlsHandshakeTimeout;
    // Paces the steps of the handshake, unless it is null. The first step may wait for twice the
    // timeout, which then restarts.
    Stream::Scheduler schedule = nullptr;
    // The blocking SAN check. Tests replace it.
    std::function<Status(const tls::PeerIdentity&, const std::string& remote_address)> look_up =
        [](const tls::PeerIdentity& peer, const std::string& remote_address) {
          return tls::VerifyAddress(peer, remote_address);
        };
  };
  // Called once, unless Close is called first. Receives the stream, or nullopt on failure.
  using Done = std::function<void(std::optional<Stream>)>;

  // `options.context` and `options.lookups` must outlive this object.
  TlsHandshaker(Stream::Socket socket, const Options& options);

  void Start(Done done);
  // Closes the connection without calling the callback.
  void Close();

 private:
  void Schedule(std::function<void()> step);
  void OnHandshake(bool good);
  void VerifyAddress();
  void OnVerified(const Status& status);
  void OnTimeout();
  void StartTimer(Duration timeout, void (TlsHandshaker::*on_timeout)());
  void Reject(const std::string& error);
  void Drain();
  void Drop();
  void End(bool good);

  Stream stream_;
  const Options options_;
  const SocketAddress remote_;
  boost::asio::steady_timer timer_;
  bool scheduled_ = false;  // A step has been passed to `options_.schedule`.
  bool rejected_ = false;
  std::atomic<bool> closed_ = false;  // Lets a queued DNS lookup be skipped.
  std::array<char, 4096> drained_bytes_;
  Done done_;  // Empty once the handshake has finished.
};

}  // namespace kvorum::http
