#include "net/tls/session/socket_bio.h"

#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "base/check.h"
#include "net/tls/go_errors.h"

namespace kvorum::tls {
namespace {

constexpr uint8_t kAlertRecord = 21;
constexpr uint8_t kHandshakeRecord = 22;
constexpr uint8_t kSsl2Record = 0x80;
constexpr uint16_t kImpossibleVersion = 0x1000;

bool IsRetry(int error) { return error == EAGAIN || error == EWOULDBLOCK || error == EINTR; }

// Sends the alert with which Go responds to an SSL 2.0 hello. Go sends none for non-TLS data.
void SendVersionAlert(int fd) {
  constexpr unsigned char kAlert[] = {kAlertRecord, 3, 1, 0, 2, 2, SSL_AD_PROTOCOL_VERSION};
  [[maybe_unused]] const ssize_t n = send(fd, kAlert, sizeof(kAlert), MSG_NOSIGNAL | MSG_DONTWAIT);
}

// Returns true if the peer's first record is a fatal alert or close_notify. This is handled here
// because OpenSSL would respond to a client's alert with an alert of its own.
bool EndsWithAlert(SocketState* state) {
  const RecordMeter& meter = state->received;
  if (!meter.has_first_alert()) return false;
  const bool end = meter.first_alert() == SSL_AD_CLOSE_NOTIFY;
  if (!end && meter.first_alert_level() != SSL3_AL_FATAL) return false;
  state->read_error = end ? "EOF" : "remote error: tls: " + AlertText(meter.first_alert());
  return true;
}

// Returns false if the peer does not speak TLS. Like Go, it checks only the first record header.
bool LooksLikeTls(SocketState* state) {
  const RecordMeter& meter = state->received;
  if (!meter.has_first_header()) return true;
  const uint8_t type = meter.first_type();
  if (type == kSsl2Record) {
    SendVersionAlert(state->fd);
    state->read_error = "tls: unsupported SSLv2 handshake received";
    return false;
  }
  const bool alert = type == kAlertRecord;
  if ((alert || type == kHandshakeRecord) && meter.first_version() < kImpossibleVersion) {
    return !alert || !EndsWithAlert(state);
  }
  state->read_error = "tls: first record does not look like a TLS handshake";
  return false;
}

int Read(BIO* bio, char* bytes, size_t size, size_t* n) {
  auto* const state = static_cast<SocketState*>(BIO_get_data(bio));
  BIO_clear_retry_flags(bio);
  *n = 0;
  if (!state->read_error.empty()) return 0;
  const ssize_t got = recv(state->fd, bytes, size, MSG_DONTWAIT);
  if (got > 0) {
    state->received.Add(reinterpret_cast<unsigned char*>(bytes), static_cast<size_t>(got));
    if (!LooksLikeTls(state)) return 0;
    *n = static_cast<size_t>(got);
    state->short_read = *n < size;
    return 1;
  }
  if (got == 0) {
    state->ended = true;
  } else if (IsRetry(errno)) {
    BIO_set_retry_read(bio);
  } else {
    const int error = errno;
    state->read_error = SocketText("read", state->fd) + ": read: " + GoErrno(error);
  }
  return 0;
}

int Write(BIO* bio, const char* bytes, size_t size, size_t* n) {
  auto* const state = static_cast<SocketState*>(BIO_get_data(bio));
  BIO_clear_retry_flags(bio);
  const int flags = MSG_DONTWAIT | MSG_NOSIGNAL | (state->more_follows ? MSG_MORE : 0);
  const ssize_t sent = send(state->fd, bytes, size, flags);
  *n = sent > 0 ? static_cast<size_t>(sent) : 0;
  if (sent >= 0) return 1;
  if (IsRetry(errno)) {
    BIO_set_retry_write(bio);
  } else {
    const int error = errno;
    state->write_error = SocketText("write", state->fd) + ": write: " + GoErrno(error);
  }
  return 0;
}

long Control(BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1 : 0; }

// The method table is created once and never freed.
const BIO_METHOD* Method() {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* const made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "kvorum");
    CHECK(made != nullptr);
    BIO_meth_set_read_ex(made, Read);
    BIO_meth_set_write_ex(made, Write);
    BIO_meth_set_ctrl(made, Control);
    return made;
  }();
  return method;
}

}  // namespace

void RecordMeter::Add(const unsigned char* bytes, size_t size) {
  const size_t first = std::min(size, first_.size() - first_bytes_);
  std::memcpy(first_.data() + first_bytes_, bytes, first);
  first_bytes_ += first;
  while (size > 0) {
    size_t taken = std::min(size, body_left_);
    body_left_ -= taken;
    if (taken == 0) {
      taken = std::min(size, kHeaderBytes - header_bytes_);
      std::memcpy(header_.data() + header_bytes_, bytes, taken);
      header_bytes_ += taken;
      if (header_bytes_ == kHeaderBytes) EndHeader();
    }
    bytes += taken;
    size -= taken;
  }
}

void RecordMeter::EndHeader() {
  header_bytes_ = 0;
  body_left_ = static_cast<size_t>(header_[3] << 8 | header_[4]);
  if (body_left_ > kBodyBytesMax && oversized_ == 0) oversized_ = body_left_;
}

BIO* NewSocketBio(SocketState* state) {
  BIO* const bio = BIO_new(Method());
  if (bio == nullptr) return nullptr;
  BIO_set_data(bio, state);
  BIO_set_init(bio, 1);
  return bio;
}

}  // namespace kvorum::tls
