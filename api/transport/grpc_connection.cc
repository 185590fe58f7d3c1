#include "api/transport/grpc_connection.h"

#include <linux/sockios.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <list>
#include <utility>

#include "api/wire/errors.h"
#include "api/wire/wire.h"
#include "base/log/log.h"

namespace kvorum::api {

using TlsProgress = tls::Progress;

namespace {

constexpr size_t kReadBytes = 64 << 10;
// Maximum bytes written to one client before other connections are served.
constexpr size_t kTurnBytes = 512 << 10;
// Maximum bytes framed ahead of the socket. Beyond it, a message and its sender wait.
constexpr size_t kAheadBytes = 256 << 10;
constexpr size_t kRecordBytes = 16 << 10;
// The records of one TLS write share their packets, and so wake the client only once.
constexpr size_t kTlsWriteBytes = 4 * kRecordBytes;
constexpr size_t kMaxIovecs = 64;
// A closing connection waits this many times longer for its client after a large response. A TCP
// proxy may have acknowledged megabytes that it is still forwarding, and a reset would abort it.
constexpr int kBulkQuietFactor = 8;

}  // namespace

// ---- Calls --------------------------------------------------------------------------------------

// All fields are guarded by the connection's lock.
class GrpcConnection::Call final : public ServerStream, public GrpcStream {
 public:
  explicit Call(std::shared_ptr<GrpcConnection> connection)
      : GrpcStream(&context_), connection_(std::move(connection)) {
    context_.client = connection_->client_;
  }

  Progress Read(ReceivedMessage* message, Tag* tag) override {
    absl::MutexLock lock(&connection_->mutex_);
    if (!received_.empty()) {
      *message = std::move(received_.front());
      received_.pop_front();
      connection_->session_.LetGo(message->bytes.size());
      connection_->session_.ResumeReading(this);
      if (connection_->session_.wants_to_send()) connection_->SendSoon();
      return Progress::kDone;
    }
    if (half_closed_ || over_) return Progress::kFailed;
    read_into_ = message;
    reader_ = tag;
    return Progress::kPending;
  }

  Progress Write(ByteBuffer message, bool more_follows, Tag* tag) override {
    absl::MutexLock lock(&connection_->mutex_);
    if (over_) return Progress::kFailed;
    connection_->session_.SendMessage(this, std::move(message));
    connection_->session_.Frame(kAheadBytes, &connection_->out_);
    const bool written = GrpcSession::IsWritten(*this);
    if (!written) writer_ = tag;
    if (!written || !more_follows) connection_->SendSoon();
    return written ? Progress::kDone : Progress::kPending;
  }

  void Finish(const grpc::Status& status) override { End(nullptr, status); }
  void Respond(ByteBuffer message) override { End(&message, grpc::Status::OK); }

  void NotifyWhenOver(Tag* tag) override {
    absl::MutexLock lock(&connection_->mutex_);
    if (over_) {
      loop_->Post(tag, true);
    } else {
      on_over_ = tag;
    }
  }

  bool cancelled() const override {
    absl::MutexLock lock(&connection_->mutex_);
    return over_ && !ended_;
  }

 private:
  friend class GrpcConnection;

  void End(ByteBuffer* message, const grpc::Status& status) {
    absl::MutexLock lock(&connection_->mutex_);
    if (over_) return;
    ended_ = true;
    if (message != nullptr) connection_->session_.SendMessage(this, std::move(*message));
    connection_->session_.SendStatus(this, status);
    connection_->SendSoon();
  }
  void CompleteRead(bool ok) {
    if (reader_ == nullptr) return;
    loop_->Post(std::exchange(reader_, nullptr), ok);
  }

  const std::shared_ptr<GrpcConnection> connection_;
  const Route* route_ = nullptr;
  bool begun_ = false;
  std::list<ReceivedMessage> received_;  // Messages that the handler has not read yet.
  ReceivedMessage* read_into_ = nullptr;
  Tag* reader_ = nullptr;
  Tag* writer_ = nullptr;
  Tag* on_over_ = nullptr;
  bool half_closed_ = false;
  bool ended_ = false;  // The service has set a status.
  bool over_ = false;
};

// ---- Events of the session ----------------------------------------------------------------------

std::shared_ptr<GrpcStream> GrpcConnection::NewStream() {
  return std::make_shared<Call>(shared_from_this());
}

void GrpcConnection::OnCall(GrpcStream* stream, std::string_view path) {
  Call& call = static_cast<Call&>(*stream);
  call.route_ = settings_.routes->Find(path);
  if (call.route_ != nullptr && !call.route_->is_stream) return;  // Waits for the request.
  call.begun_ = true;
  Begun begun;
  begun.stream = std::static_pointer_cast<Call>(call.self());
  begun.route = call.route_;
  if (begun.route == nullptr) begun.path = path;
  begun_.push_back(std::move(begun));
}

// Messages after a unary RPC's first are ignored.
void GrpcConnection::OnMessage(GrpcStream* stream, ReceivedMessage message) {
  Call& call = static_cast<Call&>(*stream);
  if (call.route_ == nullptr) return;
  if (!call.route_->is_stream) {
    BeginUnary(&call, std::move(message));
  } else if (call.reader_ != nullptr) {
    *call.read_into_ = std::move(message);
    call.CompleteRead(true);
    session_.ResumeReading(stream);
  } else {
    if (!session_.Hold(message.bytes.size())) {
      message = ReceivedMessage();
      message.refusal = ToStatus(server::Error::kTooManyRequests);
    }
    call.received_.push_back(std::move(message));
  }
}

void GrpcConnection::OnHalfClosed(GrpcStream* stream) {
  Call& call = static_cast<Call&>(*stream);
  call.half_closed_ = true;
  if (call.route_ != nullptr && !call.route_->is_stream && !call.begun_) {
    ReceivedMessage missing;
    missing.refusal = MissingRequest(/*is_unary=*/true);
    BeginUnary(&call, std::move(missing));
  }
  call.CompleteRead(false);
}

void GrpcConnection::BeginUnary(Call* call, ReceivedMessage request) {
  if (std::exchange(call->begun_, true)) return;
  Begun begun;
  begun.stream = std::static_pointer_cast<Call>(call->self());
  begun.route = call->route_;
  begun.request = std::move(request);
  begun_.push_back(std::move(begun));
}

void GrpcConnection::OnWritten(GrpcStream* stream) {
  Call& call = static_cast<Call&>(*stream);
  if (call.writer_ == nullptr) return;
  call.loop_->Post(std::exchange(call.writer_, nullptr), true);
}

void GrpcConnection::OnOver(GrpcStream* stream) {
  Call& call = static_cast<Call&>(*stream);
  call.over_ = true;
  for (const ReceivedMessage& unread : std::exchange(call.received_, {})) {
    session_.LetGo(unread.bytes.size());
  }
  call.CompleteRead(false);
  for (Tag** const tag : {&call.writer_, &call.on_over_}) {
    if (*tag != nullptr) call.loop_->Post(std::exchange(*tag, nullptr), false);
  }
}

// ---- Socket input -------------------------------------------------------------------------------

GrpcConnection::GrpcConnection(const Settings* settings, int fd, std::unique_ptr<tls::Session> tls,
                               std::shared_ptr<const ClientIdentity> client,
                               std::shared_ptr<HttpStreams> http)
    : settings_(*settings),
      fd_(fd),
      client_(std::move(client)),
      http_(std::move(http)),
      tls_(std::move(tls)),
      session_(&settings->session, this, http_.get()) {}

GrpcConnection::~GrpcConnection() {
  if (closed_) return;
  // The connection was never started.
  if (tls_ != nullptr) tls_->Detach();
  close(fd_);
}

void GrpcConnection::Start(std::string_view read) {
  if (!settings_.loop->Watch(fd_, shared_from_this())) {
    LOG_WARN("closed a connection that could not be added to the event loop",
             {"error", std::strerror(errno)});
    settings_.on_end(this);
    return;
  }
  started_ = SystemClock().Now();
  SetTimer(std::min(kPrefaceTimeout, settings_.keepalive_interval));
  Take(read);
  Flush();
  if (!BeginQueuedCalls()) YieldTurn();
}

void GrpcConnection::OnEvents(uint32_t events) {
  if (closed_) return;
  const bool ends = (events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0;
  if (!BeginQueuedCalls()) {
    YieldTurn();
  } else if (!stopped_reading_) {
    Receive(ends);
  } else if ((events & (EPOLLHUP | EPOLLERR)) != 0) {
    Close();
  }
  bool blocked = false;
  {
    absl::MutexLock lock(&mutex_);
    blocked = blocked_;
  }
  if (blocked) Flush();
}

// A short read has drained the socket, and later input raises a new event. An EOF that is already
// pending does not, so `to_the_end` keeps reading.
void GrpcConnection::Receive(bool to_the_end) {
  static thread_local std::array<char, kReadBytes> buffer;
  do {
    size_t n = 0;
    const Reading reading = Read(buffer.data(), buffer.size(), &n);
    switch (reading) {
      case Reading::kNothing:
        return;
      case Reading::kEnd:
        OnEndOfInput();
        return;
      case Reading::kSome:
      case Reading::kAll:
        received_input_ = true;
        if (linger_) {
          linger_->OnInput(n, SystemClock().Now());
          stopped_reading_ = linger_->is_flooded();
          if (stopped_reading_) return;
        } else {
          Take({buffer.data(), n});
          if (!BeginQueuedCalls()) return YieldTurn();
        }
        if (!to_the_end && reading == Reading::kAll) return;
    }
  } while (!closed_ && !settings_.loop->SliceExpired());
  YieldTurn();  // More input may be pending, which raises no new event.
}

void GrpcConnection::YieldTurn() {
  if (closed_) return;
  absl::MutexLock lock(&mutex_);
  PostTurn();
}

GrpcConnection::Reading GrpcConnection::Read(char* bytes, size_t size, size_t* n) {
  if (tls_ != nullptr) {
    absl::MutexLock lock(&mutex_);
    switch (tls_->Read(bytes, size, n)) {
      case TlsProgress::kDone:
        return tls_->exhausted() ? Reading::kAll : Reading::kSome;
      case TlsProgress::kWantRead:
      case TlsProgress::kWantWrite:
        return Reading::kNothing;
      default:
        return Reading::kEnd;
    }
  }
  ssize_t received = 0;
  do {
    received = recv(fd_, bytes, size, MSG_DONTWAIT);
  } while (received < 0 && errno == EINTR);
  if (received < 0 && (errno == EAGAIN || errno == EWOULDBLOCK)) return Reading::kNothing;
  if (received <= 0) return Reading::kEnd;
  *n = static_cast<size_t>(received);
  return *n < size ? Reading::kAll : Reading::kSome;
}

void GrpcConnection::Take(std::string_view bytes) {
  bool continues = true;
  {
    absl::MutexLock lock(&mutex_);
    if (close_sent_ || broken_) return;
    continues = session_.Receive(bytes);
    queued_.swap(begun_);
    // An RPC whose reset has already arrived, typically after its deadline, is not executed.
    std::erase_if(queued_,
                  [](const Begun& call) { return static_cast<Call&>(*call.stream).over_; });
    if (!continues && !session_.end_reason().empty()) {
      LOG_WARN("closing a client connection", {"remote-addr", client_->remote_address},
               {"reason", session_.end_reason()});
    }
    if (!continues) {
      StartClosing();
    } else if (session_.wants_to_send() || PingAckIsDue()) {
      SendSoon();
    }
    if (continues && session_.owes_ping() && !PingAckIsDue()) SetPingTimer();
  }
  if (!continues) StartLinger();
}

bool GrpcConnection::BeginQueuedCalls() {
  auto next = queued_.begin();
  while (next != queued_.end() && (next == queued_.begin() || !settings_.loop->SliceExpired())) {
    BeginCall(std::move(*next++));
  }
  queued_.erase(queued_.begin(), next);
  if (queued_.empty()) queued_ = std::vector<Begun>();  // Frees the memory of a burst.
  return queued_.empty();
}

void GrpcConnection::BeginCall(Begun begun) {
  if (!settings_.deflects || !settings_.deflects(begun)) return settings_.begin(std::move(begun));
  Call& call = static_cast<Call&>(*begun.stream);
  absl::MutexLock lock(&mutex_);
  if (call.over_ || call.ended_) return;
  session_.Refuse(&call);
  SendSoon();
}

// ---- Socket output ------------------------------------------------------------------------------

void GrpcConnection::SendSoon() {
  if (in_batch_) return;
  in_batch_ = AddToOutputBatch(shared_from_this());
  if (!in_batch_) Send();
}

void GrpcConnection::RunLocked(absl::FunctionRef<void()> work) {
  absl::MutexLock lock(&mutex_);
  work();
  if (session_.wants_to_send()) SendSoon();
}

void GrpcConnection::Flush() {
  absl::MutexLock lock(&mutex_);
  in_batch_ = false;
  Send();
}

void GrpcConnection::Send() {
  blocked_ = false;
  const int64_t turn_end = written_bytes_ + int64_t{kTurnBytes};
  while (!broken_ && !close_sent_) {
    session_.Frame(kAheadBytes, &out_);
    // The ACK follows the data, because a client that is waiting for it sends no further PING.
    if (PingAckIsDue()) {
      AckPing();
      session_.Frame(kAheadBytes, &out_);
    }
    if (out_.empty() && record_.empty()) break;
    if (written_bytes_ >= turn_end) {
      blocked_ = true;
      return PostTurn();
    }
    if (!(tls_ != nullptr ? WriteTls() : WritePlain())) {
      blocked_ = !broken_;
      return;
    }
  }
  if (broken_ || close_sent_ || !(closing_ || session_.over())) return;
  SendCloseNotify();
  PostTurn();
}

void GrpcConnection::SendCloseNotify() {
  close_sent_ = true;
  if (tls_ != nullptr && record_.empty()) tls_->SendEnd();
  shutdown(fd_, SHUT_WR);
}

TransferSample GrpcConnection::SampleTransfers() {
  absl::MutexLock lock(&mutex_);
  TransferSample sample = session_.SampleTransfers();
  int in_socket = 0;
  if (ioctl(fd_, SIOCOUTQ, &in_socket) != 0) in_socket = 0;
  sample.unacknowledged_bytes = out_.size() + record_.size() + static_cast<size_t>(in_socket);
  sample.acknowledged_bytes = written_bytes_ - in_socket;
  return sample;
}

bool GrpcConnection::WritePlain() {
  std::array<iovec, kMaxIovecs> parts;
  msghdr message = {};
  message.msg_iov = parts.data();
  message.msg_iovlen = out_.Front(parts);
  const ssize_t n = sendmsg(fd_, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
  if (n >= 0) {
    out_.Consume(static_cast<size_t>(n));
    CountWritten(static_cast<size_t>(n));
    return true;
  }
  if (errno == EINTR) return true;
  if (errno != EAGAIN && errno != EWOULDBLOCK) Break();
  return false;
}

bool GrpcConnection::WriteTls() {
  if (record_.empty()) {
    std::array<iovec, kMaxIovecs> parts;
    const size_t count = out_.Front(parts);
    record_.reserve(std::min(out_.size(), kTlsWriteBytes));
    for (size_t i = 0; i < count && record_.size() < kTlsWriteBytes; ++i) {
      const std::string_view part(static_cast<const char*>(parts[i].iov_base), parts[i].iov_len);
      record_ += part.substr(0, kTlsWriteBytes - record_.size());
    }
    out_.Consume(record_.size());
  }
  size_t n = 0;
  switch (tls_->Write(record_.data(), record_.size(), &n)) {
    case TlsProgress::kDone:
      record_.erase(0, n);
      if (record_.empty() && record_.capacity() > kRecordBytes) record_.shrink_to_fit();
      CountWritten(n);
      return true;
    case TlsProgress::kWantRead:
    case TlsProgress::kWantWrite:
      return false;
    default:
      Break();
      return false;
  }
}

void GrpcConnection::CountWritten(size_t bytes) {
  written_bytes_ += static_cast<int64_t>(bytes);
  if (bytes >= kRecordBytes) last_bulk_write_ = SystemClock().Now();
}

// The shutdown raises a socket event, on which the event loop closes the connection.
void GrpcConnection::Break() {
  broken_ = true;
  shutdown(fd_, SHUT_RDWR);
}

// ---- Closing ------------------------------------------------------------------------------------

void GrpcConnection::Drain(Duration ping_timeout) {
  if (closed_ || linger_ || drain_ping_timeout_) return;
  drain_ping_timeout_ = ping_timeout;
  received_input_ = ping_outstanding_ = false;
  SetTimer(ping_timeout);
  absl::MutexLock lock(&mutex_);
  idle_at_drain_ =
      session_.open_streams() == 0 && !pending_output().has_backlog() && !SentBulkRecently();
  session_.AnnounceShutdown();
  SendSoon();
}

// Some idle clients, such as those of gRPC's C++ library, do not read their sockets at all.
void GrpcConnection::OnDrainTimeout() {
  {
    absl::MutexLock lock(&mutex_);
    if (!IsReadingBacklog()) session_.GoAway();
    Send();
  }
  if (idle_at_drain_ && !received_input_) {
    Close();
  } else {
    SetTimer(accepts_calls() ? *drain_ping_timeout_ : settings_.keepalive_interval);
  }
}

bool GrpcConnection::is_distrusted() {
  absl::MutexLock lock(&mutex_);
  return tls_ != nullptr && tls_->draining();
}

bool GrpcConnection::accepts_calls() {
  absl::MutexLock lock(&mutex_);
  return !closing_ && !close_sent_ && session_.accepts_calls();
}

bool GrpcConnection::needs_server() {
  if (accepts_calls()) return true;
  absl::MutexLock lock(&mutex_);
  return !closing_ && session_.has_unfinished_calls();
}

void GrpcConnection::StartClosing() {
  closing_ = true;
  session_.AbandonUnfinishedCalls();
  Send();
}

// A half-close cannot be told from a close, except by writing to the socket.
void GrpcConnection::OnEndOfInput() {
  stopped_reading_ = true;
  bool flushing = false;
  {
    absl::MutexLock lock(&mutex_);
    StartClosing();
    flushing = !close_sent_ && !broken_;
  }
  flushing ? StartLinger() : Close();
}

void GrpcConnection::StartLinger() {
  if (linger_) return;
  absl::MutexLock lock(&mutex_);
  linger_.emplace(quiet_period() * (SentBulkRecently() ? kBulkQuietFactor : 1),
                  SystemClock().Now());
  SetTimer(linger_->check_interval());
}

Duration GrpcConnection::quiet_period() const {
  return std::min(kLingering, drain_ping_timeout_.value_or(kLingering));
}

bool GrpcConnection::SentBulkRecently() const {
  return last_bulk_write_ > SystemClock().Now() - quiet_period() * kBulkQuietFactor;
}

void GrpcConnection::CheckLinger() {
  absl::ReleasableMutexLock lock(&mutex_);
  const http::PendingOutput pending = pending_output();
  lock.Release();
  if (linger_->ShouldClose(pending, SystemClock().Now())) {
    Close();
  } else {
    SetTimer(linger_->check_interval());
  }
}

http::PendingOutput GrpcConnection::pending_output() const {
  return http::PendingOutput::Of(fd_, out_.size() + record_.size());
}

bool GrpcConnection::IsReadingBacklog() {
  const http::PendingOutput pending = pending_output();
  const int64_t delivered = written_bytes_ - static_cast<int64_t>(pending.unacknowledged_bytes);
  const bool advanced = delivered > std::exchange(delivered_bytes_, delivered);
  return advanced && pending.has_backlog();
}

void GrpcConnection::CutOffSlowReaders() {
  absl::MutexLock lock(&mutex_);
  session_.CutOffSlowReaders();
  SendSoon();
}

void GrpcConnection::Close() {
  if (std::exchange(closed_, true)) return;
  const std::shared_ptr<GrpcConnection> self = shared_from_this();
  {
    absl::MutexLock lock(&mutex_);
    if (!broken_ && !close_sent_) SendCloseNotify();
    broken_ = true;
    session_.EndAll();
    settings_.loop->Unwatch(fd_);
    if (tls_ != nullptr) tls_->Detach();
    close(fd_);
  }
  queued_.clear();
  StopTimer();
  ping_timer_.timer.Cancel();
  settings_.on_end(this);
}

void GrpcConnection::PostTurn() {
  if (turn_.connection != nullptr) return;
  turn_.connection = shared_from_this();
  settings_.loop->Post(&turn_, true);
}

void GrpcConnection::Turn::Complete(bool /*ok*/) {
  std::shared_ptr<GrpcConnection> self;
  bool close_sent = false;
  {
    // The connection's lock also guards this object.
    GrpcConnection& of = *connection;
    absl::MutexLock lock(&of.mutex_);
    self = std::exchange(connection, nullptr);
    close_sent = of.close_sent_;
  }
  if (self->closed_) return;
  if (close_sent) self->StartLinger();
  self->OnEvents(EPOLLRDHUP);
}

// A one-shot timer that deletes itself when it fires or is cancelled.
class GrpcConnection::IdleTimer final : public Tag {
 public:
  IdleTimer(std::shared_ptr<GrpcConnection> connection, Duration duration)
      : connection_(std::move(connection)) {
    timer_.Set(connection_->settings_.loop, SystemClock().Now() + duration, this);
  }
  void Cancel() { timer_.Cancel(); }
  void Complete(bool ok) override {
    const std::unique_ptr<IdleTimer> self(this);
    // A timer that was stopped after it had expired still completes with `ok`.
    if (!ok || connection_->timer_ != this) return;
    connection_->timer_ = nullptr;
    connection_->OnTimer();
  }

 private:
  const std::shared_ptr<GrpcConnection> connection_;
  Timer timer_;
};

void GrpcConnection::SetTimer(Duration duration) {
  StopTimer();
  timer_ = new IdleTimer(shared_from_this(), duration);
}

void GrpcConnection::StopTimer() {
  if (timer_ != nullptr) std::exchange(timer_, nullptr)->Cancel();
}

int64_t GrpcConnection::framed_bytes() const {
  return written_bytes_ + static_cast<int64_t>(record_.size() + out_.size());
}

bool GrpcConnection::PingAckIsDue() const {
  if (!session_.owes_bdp_ping()) return session_.owes_ping();
  return framed_bytes() - framed_at_ping_ack_ >= kPingBytes;
}

void GrpcConnection::AckPing() {
  session_.AckPing();
  framed_at_ping_ack_ = framed_bytes();
}

void GrpcConnection::SetPingTimer() {
  if (ping_timer_.connection != nullptr) return;
  ping_timer_.connection = shared_from_this();
  ping_timer_.timer.Set(settings_.loop, SystemClock().Now() + kPingDelay, &ping_timer_);
}

void GrpcConnection::PingTimer::Complete(bool /*ok*/) {
  const std::shared_ptr<GrpcConnection> self = std::exchange(connection, nullptr);
  absl::MutexLock lock(&self->mutex_);
  if (!self->session_.owes_ping()) return;
  self->AckPing();
  self->SendSoon();
}

void GrpcConnection::OnTimer() {
  if (linger_) return CheckLinger();
  if (drain_ping_timeout_ && accepts_calls()) return OnDrainTimeout();
  bool preface_received = false;
  bool received_input = std::exchange(received_input_, false);
  {
    absl::MutexLock lock(&mutex_);
    preface_received = session_.preface_received();
    if (IsReadingBacklog()) received_input = true;
  }
  const bool late = !preface_received && SystemClock().Now() >= started_ + kPrefaceTimeout;
  if (late || (ping_outstanding_ && !received_input)) {
    Close();
    return;
  }
  ping_outstanding_ = preface_received && !received_input;
  if (ping_outstanding_) {
    absl::MutexLock lock(&mutex_);
    session_.SendPing();
    SendSoon();
  }
  SetTimer(ping_outstanding_ ? settings_.keepalive_timeout : settings_.keepalive_interval);
}

}  // namespace kvorum::api
