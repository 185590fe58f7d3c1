#include "net/http/tls_handshaker.h"

#include <tuple>
#include <utility>

#include <boost/asio/buffer.hpp>
#include <boost/asio/post.hpp>

#include "base/strings.h"
#include "net/tls/inspect/remote_problems.h"
#include "net/tls/session/rejection.h"

namespace kvorum::http {

TlsHandshaker::TlsHandshaker(Stream::Socket socket, const Options& options)
    : stream_(std::move(socket)),
      options_(options),
      remote_(RemoteAddress(stream_.socket().native_handle())),
      timer_(stream_.get_executor()) {}

void TlsHandshaker::Start(Done done) {
  done_ = std::move(done);
  auto session = tls::Session::NewServer(options_.context, stream_.socket().native_handle());
  if (!session.ok()) {
    tls::LogRejected(options_.port, remote_.text, nullptr, ToStd(session.status().message()));
    End(false);
    return;
  }
  StartTimer(options_.timeout, &TlsHandshaker::OnTimeout);
  const auto self = shared_from_this();
  Stream::Scheduler schedule;
  if (options_.schedule) schedule = [self](auto step) { self->Schedule(std::move(step)); };
  stream_.Handshake(
      *std::move(session), [self](Stream::Error error) { self->OnHandshake(!error); },
      std::move(schedule));
}

void TlsHandshaker::Schedule(std::function<void()> step) {
  if (!done_ || rejected_) return;
  const bool first = !std::exchange(scheduled_, true);
  if (first) StartTimer(2 * options_.timeout, &TlsHandshaker::OnTimeout);
  options_.schedule([self = shared_from_this(), first, step = std::move(step)] {
    if (!self->done_ || self->rejected_) return;
    if (first) self->StartTimer(self->options_.timeout, &TlsHandshaker::OnTimeout);
    step();
  });
}

void TlsHandshaker::StartTimer(Duration timeout, void (TlsHandshaker::*on_timeout)()) {
  timer_.expires_after(timeout);
  timer_.async_wait([weak = weak_from_this(), on_timeout](Stream::Error error) {
    const auto self = weak.lock();
    if (!error && self) (self.get()->*on_timeout)();
  });
}

void TlsHandshaker::Close() {
  done_ = nullptr;
  closed_ = true;
  timer_.cancel();
  stream_.Close();
}

void TlsHandshaker::OnTimeout() { Reject(stream_.session()->TimeoutError()); }

void TlsHandshaker::OnHandshake(bool good) {
  if (!done_ || rejected_) return;
  timer_.cancel();
  if (!good) {
    Reject(stream_.session()->error());
  } else if (options_.context->options().verify_client_san && !remote_.ip.empty()) {
    VerifyAddress();  // A Unix socket has no address to compare.
  } else {
    End(true);
  }
}

void TlsHandshaker::VerifyAddress() {
  const tls::PeerIdentity& peer = stream_.session()->peer();
  Status outcome;
  if (tls::VerifyAddressWithoutLookup(peer, remote_.text, &outcome)) {
    OnVerified(outcome);
    return;
  }
  const auto look_up = [self = shared_from_this(), peer] {
    if (self->closed_) return;
    boost::asio::post(self->stream_.get_executor(),
                      [self, status = self->options_.look_up(peer, self->remote_.text)] {
                        self->OnVerified(status);
                      });
  };
  if (!options_.lookups->Run(look_up))
    OnVerified(absl::UnavailableError("too many concurrent DNS lookups"));
}

void TlsHandshaker::OnVerified(const Status& status) {
  if (!done_) return;
  if (std::string_view(options_.port) == "peer") {
    tls::NotePeerAddressCheck(stream_.session()->peer(), remote_.ip, status, SystemClock().Now());
  }
  if (status.ok()) {
    End(true);
  } else {
    Reject(std::string(status.message()));
  }
}

void TlsHandshaker::Reject(const std::string& error) {
  if (!done_ || std::exchange(rejected_, true)) return;
  tls::LogRejected(options_.port, remote_.text, stream_.session(), error);
  Stream::Error ignored;
  std::ignore = stream_.socket().cancel(ignored);
  stream_.session()->SendEnd();
  std::ignore = stream_.socket().shutdown(Stream::Socket::shutdown_send, ignored);
  StartTimer(kTlsRefusedLinger, &TlsHandshaker::Drop);
  Drain();
}

void TlsHandshaker::Drain() {
  stream_.socket().async_read_some(boost::asio::buffer(drained_bytes_),
                                   [self = shared_from_this()](Stream::Error error, size_t) {
                                     if (!self->done_) return;
                                     error ? self->Drop() : self->Drain();
                                   });
}

void TlsHandshaker::Drop() { End(false); }

void TlsHandshaker::End(bool good) {
  if (!done_) return;
  timer_.cancel();
  const Done done = std::exchange(done_, nullptr);
  if (good) {
    done(std::move(stream_));
  } else {
    stream_.Close();
    done(std::nullopt);
  }
}

}  // namespace kvorum::http
