#include "net/tls/session/session.h"

#include <openssl/err.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "base/clock.h"
#include "base/net/socket_address.h"
#include "net/tls/go_errors.h"
#include "net/tls/session/certificate_failure.h"
#include "net/tls/session/session_impl.h"
#include "net/tls/x509/names.h"

namespace kvorum::tls {
namespace {

StatusOr<std::unique_ptr<Session>> Make(StatusOr<std::shared_ptr<const Material>> material, int fd,
                                        std::string host) {
  RETURN_IF_ERROR(material.status());
  const bool current = (*material)->reload == nullptr;
  auto session = std::make_unique<SessionImpl>(*std::move(material), fd, std::move(host));
  if (current) RETURN_IF_ERROR(session->Init());
  return session;
}

int Length(size_t size) {
  return static_cast<int>(std::min<size_t>(size, std::numeric_limits<int>::max()));
}

// ERR_clear_error visits every slot of the queue, even if that is empty.
void ClearErrorQueue() {
  if (ERR_peek_error() != 0) ERR_clear_error();
}

// Returns the SNI name for `host`, or an empty string for an IP address, which SNI does not allow.
std::string SniName(std::string_view host) {
  std::string ip;
  if (ParseIp(host, &ip)) return {};
  while (host.ends_with('.')) host.remove_suffix(1);
  return std::string(host);
}

// Encodes the names in ALPN's wire format, in which each is prefixed with its length.
std::string AlpnOffer(const std::vector<std::string>& names) {
  std::string offer;
  for (const std::string& name : names) offer += static_cast<char>(name.size()) + name;
  return offer;
}

}  // namespace

StatusOr<std::unique_ptr<Session>> Session::NewServer(Context* context, int fd) {
  return Make(context->ForServer(), fd, {});
}

StatusOr<std::unique_ptr<Session>> Session::NewClient(Context* context, int fd,
                                                      std::string server_name) {
  if (server_name.empty() && !context->options().skip_server_verification) {
    return absl::InvalidArgumentError(
        "tls: either ServerName or InsecureSkipVerify must be specified in the tls.Config");
  }
  return Make(context->ForClient(), fd, std::move(server_name));
}

SessionImpl::SessionImpl(std::shared_ptr<const Material> material, int fd, std::string host)
    : material_(std::move(material)), host_(std::move(host)) {
  socket_.fd = fd;
}

Status SessionImpl::Init() {
  ERR_clear_error();
  ssl_.reset(SSL_new(material_->ctx.get()));
  BIO* const bio = ssl_ ? NewSocketBio(&socket_) : nullptr;
  if (bio == nullptr) return absl::ResourceExhaustedError("tls: " + TakeOpenSslError());
  SSL_set_bio(ssl_.get(), bio, bio);
  SSL_set_app_data(ssl_.get(), this);
  if (material_->server) {
    SSL_set_accept_state(ssl_.get());
    return absl::OkStatus();
  }
  SSL_set_connect_state(ssl_.get());
  const std::string offer = AlpnOffer(material_->options->client_alpn);
  const auto* const bytes = reinterpret_cast<const unsigned char*>(offer.data());
  // Unlike most OpenSSL functions, SSL_set_alpn_protos returns 0 on success.
  if (!offer.empty() &&
      SSL_set_alpn_protos(ssl_.get(), bytes, static_cast<unsigned>(offer.size())) != 0) {
    return absl::InvalidArgumentError("tls: " + TakeOpenSslError());
  }
  const std::string sni = SniName(host_);
  if (!sni.empty() && SSL_set_tlsext_host_name(ssl_.get(), sni.c_str()) != 1) {
    return absl::InvalidArgumentError("tls: " + TakeOpenSslError());
  }
  return absl::OkStatus();
}

bool SessionImpl::WaitsForReload() const {
  return material_->reload != nullptr && !material_->reload->done.WaitUntil(TimePoint());
}

Status SessionImpl::InitAfterReload() {
  const std::shared_ptr<const Reload> reload = material_->reload;
  reload->done.Wait();
  ASSIGN_OR_RETURN(material_, material_->server ? reload->result.server : reload->result.client);
  return Init();
}

Progress SessionImpl::Handshake() {
  if (phase_ == Phase::kOpen) return Progress::kDone;
  if (phase_ != Phase::kHandshake) return Progress::kFailed;
  if (material_->reload != nullptr) {
    const Status status = InitAfterReload();
    if (!status.ok()) return Fail(std::string(status.message()));
  }
  ERR_clear_error();
  const int result = SSL_do_handshake(ssl_.get());
  if (result != 1) return Outcome(result);
  FinishHandshake();
  return Progress::kDone;
}

void SessionImpl::FinishHandshake() {
  phase_ = Phase::kOpen;
  awaits_data_ = true;
  socket_.short_read = false;
  ciphers_offered_ = std::vector<uint16_t>();
  const unsigned char* name = nullptr;
  unsigned length = 0;
  SSL_get0_alpn_selected(ssl_.get(), &name, &length);
  alpn_.assign(reinterpret_cast<const char*>(name), length);
  NoteServerName();
  Register();
}

void SessionImpl::Register() {
  if (material_->sessions == nullptr) return;
  X509Ptr leaf(SSL_get1_peer_certificate(ssl_.get()));
  if (!leaf) return;
  open_ = std::make_shared<OpenSession>();
  open_->fd = socket_.fd;
  open_->server = material_->server;
  open_->checked = material_;
  open_->remote_ip = RemoteAddress(socket_.fd).ip;
  if (open_->remote_ip.empty()) open_->remote_ip = "@";
  open_->opened = SystemClock().WallNow().time_since_epoch() / std::chrono::seconds(1);
  open_->chain.push_back(std::move(leaf));
  // Only a client's list begins with the leaf.
  const STACK_OF(X509)* const others = SSL_get_peer_cert_chain(ssl_.get());
  for (int i = material_->server ? 0 : 1; i < sk_X509_num(others); ++i) {
    X509_up_ref(sk_X509_value(others, i));
    open_->chain.emplace_back(sk_X509_value(others, i));
  }
  material_->sessions->Add(open_);
}

void SessionImpl::Detach() {
  if (open_ != nullptr) material_->sessions->Remove(open_);
}

void SessionImpl::NoteServerName() {
  const char* const sni = SSL_get_servername(ssl_.get(), TLSEXT_NAMETYPE_host_name);
  if (material_->server && sni != nullptr) server_name_ = sni;
}

Progress SessionImpl::Read(char* bytes, size_t size, size_t* n) {
  *n = 0;
  unreported_ = false;
  socket_.short_read = false;
  if (phase_ != Phase::kOpen) return Progress::kFailed;
  if (read_ended_) return Progress::kEnd;
  // A socket that is shut down still returns the bytes that it has buffered.
  if (IsIn(OpenSession::State::kClosed)) return Fail("tls: the certificate is no longer accepted");
  // SSL_read returns one record at a time. Continue only while OpenSSL has buffered data.
  while (*n < size && (*n == 0 || SSL_has_pending(ssl_.get()))) {
    ClearErrorQueue();
    const int result = SSL_read(ssl_.get(), bytes + *n, Length(size - *n));
    if (result > 0) {
      awaits_data_ = false;
      *n += static_cast<size_t>(result);
      continue;
    }
    const Progress progress = Outcome(result);
    drained_ = progress == Progress::kWantRead;
    if (*n == 0) return progress;
    // The next call reports the end of the stream or the error.
    unreported_ = progress == Progress::kEnd || progress == Progress::kFailed;
    return Progress::kDone;
  }
  drained_ = false;
  return Progress::kDone;
}

Progress SessionImpl::Write(const char* bytes, size_t size, size_t* n) {
  *n = 0;
  if (phase_ != Phase::kOpen) return Progress::kFailed;
  while (*n < size) {
    ClearErrorQueue();
    // SSL_write sends one record at a time, and a packet for each would wake the reader each time.
    socket_.more_follows = size - *n > SSL3_RT_MAX_PLAIN_LENGTH;
    const int result = SSL_write(ssl_.get(), bytes + *n, Length(size - *n));
    socket_.more_follows = false;
    if (result <= 0) {
      const Progress progress = Outcome(result);
      return *n == 0 ? progress : Progress::kDone;
    }
    *n += static_cast<size_t>(result);
  }
  return Progress::kDone;
}

bool SessionImpl::pending() const {
  if (unreported_) return true;
  return phase_ == Phase::kOpen && !read_ended_ && !drained_ && SSL_has_pending(ssl_.get()) == 1;
}

bool SessionImpl::exhausted() const {
  return socket_.short_read && phase_ == Phase::kOpen && !read_ended_ && !pending();
}

void SessionImpl::SendEnd() {
  if (end_sent_ || phase_ != Phase::kOpen) return;
  end_sent_ = true;
  SSL_shutdown(ssl_.get());
  ERR_clear_error();
}

std::string SessionImpl::TimeoutError() const {
  return SocketText("read", socket_.fd) + ": i/o timeout";
}

bool FailedOnCertificate(const Session& session) {
  return static_cast<const SessionImpl&>(session).FailedOnCertificate();
}

bool SessionImpl::FailedOnCertificate() const {
  if (material_->server || (phase_ != Phase::kFailed && !read_ended_)) return false;
  // A client has no SSL object if its files are unusable, and only OnVerify sets its refusal.
  if (ssl_ == nullptr || !refusal_.empty() || awaits_data_) return true;
  // OpenSSL never sees an alert in the first record; see socket_bio.cc.
  const RecordMeter& meter = socket_.received;
  const bool is_alert = meter.has_first_alert() && meter.first_type() == SSL3_RT_ALERT;
  switch (alert_received_.value_or(is_alert ? meter.first_alert() : SSL_AD_CLOSE_NOTIFY)) {
    case SSL_AD_BAD_CERTIFICATE:
    case SSL_AD_UNSUPPORTED_CERTIFICATE:
    case SSL_AD_CERTIFICATE_REVOKED:
    case SSL_AD_CERTIFICATE_EXPIRED:
    case SSL_AD_CERTIFICATE_UNKNOWN:
    case SSL_AD_UNKNOWN_CA:
    case SSL_AD_ACCESS_DENIED:
    case SSL_AD_DECRYPT_ERROR:  // A signature is invalid.
    case SSL_AD_CERTIFICATE_REQUIRED:
    case SSL_AD_HANDSHAKE_FAILURE:  // No shared cipher suite, or in TLS 1.2 no client certificate.
    case SSL_AD_PROTOCOL_VERSION:
    case SSL_AD_INSUFFICIENT_SECURITY:
    case SSL_AD_INTERNAL_ERROR:  // etcd cannot load its certificate or key.
      return true;
    default:
      return false;
  }
}

Progress SessionImpl::Outcome(int result) {
  const int error = SSL_get_error(ssl_.get(), result);
  if (error == SSL_ERROR_WANT_READ) return Progress::kWantRead;
  if (error == SSL_ERROR_WANT_WRITE) return Progress::kWantWrite;
  if (phase_ == Phase::kOpen && HasEnded(error)) {
    read_ended_ = true;
    return Progress::kEnd;
  }
  return Fail(FailureText(error));
}

bool SessionImpl::HasEnded(int ssl_error) const {
  // After close_notify was received, OpenSSL reports every failure as SSL_ERROR_ZERO_RETURN.
  if (!socket_.write_error.empty() || !socket_.read_error.empty()) return false;
  if (ssl_error == SSL_ERROR_ZERO_RETURN) return true;
  return ssl_error == SSL_ERROR_SYSCALL && socket_.ended && socket_.received.at_boundary();
}

Progress SessionImpl::Fail(std::string error) {
  if (phase_ == Phase::kHandshake && ssl_) NoteServerName();
  phase_ = Phase::kFailed;
  error_ = std::move(error);
  ciphers_offered_ = std::vector<uint16_t>();
  ERR_clear_error();
  return Progress::kFailed;
}

std::string SessionImpl::FailureText(int ssl_error) {
  if (!refusal_.empty()) return refusal_;
  if (!socket_.write_error.empty() && SSL_is_init_finished(ssl_.get())) {
    char byte;  // The peer may have sent an alert before it closed the connection.
    SSL_peek(ssl_.get(), &byte, 1);
  }
  if (alert_received_.has_value()) return "remote error: tls: " + AlertText(*alert_received_);
  if (!socket_.read_error.empty()) return socket_.read_error;
  if (!socket_.write_error.empty()) return socket_.write_error;
  if (ssl_error == SSL_ERROR_ZERO_RETURN) return "EOF";
  if (ssl_error == SSL_ERROR_SYSCALL && socket_.ended) {
    return socket_.received.at_boundary() ? "EOF" : "unexpected EOF";
  }
  return ReasonsText();
}

std::string SessionImpl::ReasonsText() {
  const unsigned long code = ERR_peek_error();
  const int reason = ERR_GET_LIB(code) == ERR_LIB_SSL ? ERR_GET_REASON(code) : 0;
  if (socket_.received.oversized() > 0 && alert_sent_ == SSL_AD_RECORD_OVERFLOW) {
    return "tls: oversized record received with length " +
           std::to_string(socket_.received.oversized());
  }
  if (reason == SSL_R_NO_SHARED_CIPHER && material_->server) {
    return "tls: no cipher suite supported by both client and server; client offered: " +
           HexList(ciphers_offered_);
  }
  if (const std::string_view text = ReasonText(reason, material_->server); !text.empty()) {
    return std::string(text);
  }
  if (alert_sent_.has_value()) return "local error: tls: " + AlertText(*alert_sent_);
  return "tls: " + TakeOpenSslError();
}

}  // namespace kvorum::tls
