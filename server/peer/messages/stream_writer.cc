#include "server/peer/messages/stream_writer.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/log/log.h"
#include "base/strings.h"
#include "base/threads/wakeup_batch.h"
#include "server/peer/codec/codec.h"
#include "server/version.h"

namespace kvorum::server::peer {
namespace {

// Limits of a single write.
constexpr size_t kWriteMessages = 2048;
constexpr size_t kWriteBytes = 1 << 20;
// The most that a producer encodes and encrypts itself.
constexpr size_t kInlineBytes = 64 << 10;
// Maximum framing overhead per message or entry.
constexpr size_t kFrameBytes = 24;

// Returns an empty buffer for Exchange::WriteNow, with the capacity for `bytes` and their framing.
std::string NewWriteBuffer(size_t bytes = 0) {
  std::string buffer(http::Exchange::kChunkHeadBytes, '\0');
  buffer.reserve(bytes + kFrameBytes);
  return buffer;
}

}  // namespace

std::string_view StreamName(StreamKind kind) {
  return kind == StreamKind::kMsgApp ? "stream MsgApp v2" : "stream Message";
}

StreamWriter::StreamWriter(const PeerContext* context, MemberId to, StreamKind kind,
                           std::shared_ptr<PeerStatus> status)
    : context_(context),
      to_(to),
      kind_(kind),
      status_(std::move(status)),
      heartbeat_(context->accept_loop.get()) {
  LOG_INFO("started stream writer with remote peer", {"local-member-id", HexId(context_->self())},
           {"remote-peer-id", HexId(to_)});
}

// The writers for which one thread has queued messages. It keeps them alive until its flush.
struct StreamWriter::Batch final : WakeupBatch::Target {
  void WakeIfFilled(InlinePolicy /*policy*/) override {
    for (const std::shared_ptr<StreamWriter>& writer : writers) writer->SendOrPost();
    writers.clear();
  }

  std::vector<std::shared_ptr<StreamWriter>> writers;
};

MessageQueue::Result StreamWriter::Push(raft::Message&& message) {
  if (IsStale()) return MessageQueue::Result::kClosed;
  const MessageQueue::Result result = queue_.Push(std::move(message));
  if (result != MessageQueue::Result::kQueuedFirst) return result;
  static thread_local Batch batch;
  WakeupBatch::Add(&batch) ? batch.writers.push_back(shared_from_this()) : PostPump();
  return result;
}

void StreamWriter::SendOrPost() {
  if (!mutex_.TryLock()) return PostPump();
  // The second attempt usually finds the queue empty.
  bool more = true;
  for (int i = 0; i < 2 && more && queue_.bytes() <= kInlineBytes; ++i) more = WriteNext();
  mutex_.Unlock();
  if (more) PostPump();
}

void StreamWriter::PostPump() {
  context_->accept_loop->Post([self = shared_from_this()] { self->Pump(); });
}

void StreamWriter::Attach(std::shared_ptr<http::Exchange> exchange) {
  if (stopped_) {
    exchange->Respond(http::AndClose(http::TextReply(404, "error sender not found")));
    return;
  }
  LOG_INFO("set message encoder", {"from", HexId(context_->self())}, {"to", HexId(to_)},
           {"stream-type", StreamName(kind_)});
  if (attached()) {
    if (!EndBetweenWrites()) Detach();
    LOG_WARN("closed TCP streaming connection with remote peer",
             {"stream-writer-type", StreamName(kind_)},
             {"local-member-id", HexId(context_->self())}, {"remote-peer-id", HexId(to_)});
  }
  stale_at_ = TimePoint::max();
  exchange->OnGone([self = shared_from_this(), mine = exchange.get()] {
    if (self->exchange_.get() == mine) self->Lost("write", "connection closed by remote peer");
  });
  http::Headers headers = {{"X-Server-Version", kServerVersion},
                           {"X-Etcd-Cluster-ID", HexId(context_->identity.cluster())},
                           {"Connection", "close"}};
  context_->identity.AddIncarnation(exchange->request(), &headers);
  exchange->StartResponse(http::kOk, std::move(headers));
  {
    absl::MutexLock lock(&mutex_);
    exchange_ = std::move(exchange);
    encoder_ = NewStreamEncoder(kind_);
    // Opens the queue first, because the peer may rely on the stream once it sees the headers.
    queue_.Open();
    status_->Activate();
    Write(NewWriteBuffer(), /*counted_bytes=*/0);
  }
  Pump();  // The previous stream may have left messages.
  ScheduleHeartbeat();
  LOG_INFO("established TCP streaming connection with remote peer",
           {"stream-writer-type", StreamName(kind_)}, {"local-member-id", HexId(context_->self())},
           {"remote-peer-id", HexId(to_)});
}

void StreamWriter::Stop() {
  stopped_ = true;
  if (Detach()) {
    LOG_WARN("closed TCP streaming connection with remote peer",
             {"stream-writer-type", StreamName(kind_)}, {"remote-peer-id", HexId(to_)});
  }
  LOG_INFO("stopped TCP streaming connection with remote peer",
           {"stream-writer-type", StreamName(kind_)}, {"remote-peer-id", HexId(to_)});
}

void StreamWriter::Pump() {
  absl::MutexLock lock(&mutex_);
  while (WriteNext()) {
  }
}

bool StreamWriter::WriteNext() {
  if (writing_ || exchange_ == nullptr) return false;
  const std::vector<raft::Message> messages = queue_.Take(kWriteMessages, kWriteBytes);
  if (messages.empty()) return false;
  size_t counted_bytes = 0;
  size_t entries = 0;
  for (const raft::Message& message : messages) {
    counted_bytes += MessageSize(message);
    entries += message.entries.size();
  }
  std::string bytes = NewWriteBuffer(counted_bytes + kFrameBytes * (messages.size() + entries));
  for (const raft::Message& message : messages) encoder_->Append(&bytes, message);
  Write(std::move(bytes), counted_bytes);
  return true;
}

void StreamWriter::Write(std::string bytes, size_t counted_bytes) {
  auto done = [self = shared_from_this(), mine = exchange_.get(), counted_bytes](const Status& s) {
    if (self->exchange_.get() == mine) self->OnWritten(s, counted_bytes);
  };
  writing_ = !exchange_->WriteNow(std::move(bytes), std::move(done));
  if (!writing_) status_->metrics().sent_bytes().Add(counted_bytes);
}

void StreamWriter::OnWritten(const Status& status, size_t counted_bytes) {
  if (!status.ok()) {
    Lost("write", ToStd(status.message()));
    context_->handler->OnUnreachable(to_);
    return;
  }
  status_->metrics().sent_bytes().Add(counted_bytes);
  {
    absl::MutexLock lock(&mutex_);
    writing_ = false;
  }
  exchange_->draining() ? Drain() : Pump();
}

void StreamWriter::ScheduleHeartbeat() {
  // Peers may use a shorter timeout than this member, but never one below the default.
  const Duration peer_timeout = Timing().io_timeout;
  // The margin covers the time that a message needs to reach the peer.
  stale_at_ = SystemClock().Now() + peer_timeout * 9 / 10;
  heartbeat_.After(std::min(context_->timing.io_timeout, peer_timeout) / 3,
                   [self = shared_from_this()] { self->Heartbeat(); });
}

bool StreamWriter::IsStale() const { return SystemClock().Now() >= stale_at_.load(); }

// Skips the heartbeat during a write, which either proves liveness too or fails soon.
void StreamWriter::Heartbeat() {
  if (exchange_ == nullptr) return;
  if (IsStale()) return Lost("write", "this member has paused for too long");
  if (exchange_->draining()) return Drain();
  if (absl::MutexLock lock(&mutex_); !writing_) {
    const size_t bytes = MessageSize({.type = raft::MessageType::kHeartbeat});
    std::string frame = NewWriteBuffer();
    encoder_->AppendHeartbeat(&frame);
    Write(std::move(frame), bytes);
  }
  ScheduleHeartbeat();
}

void StreamWriter::Lost(std::string_view action, std::string_view reason) {
  status_->Deactivate(action, StreamName(kind_), reason);
  status_->metrics().SendFailed();
  Detach();
  LOG_WARN("lost TCP streaming connection with remote peer",
           {"stream-writer-type", StreamName(kind_)}, {"local-member-id", HexId(context_->self())},
           {"remote-peer-id", HexId(to_)});
}

void StreamWriter::Drain() {
  if (!EndBetweenWrites()) return ScheduleHeartbeat();
  heartbeat_.After(context_->timing.dial_timeout, [self = shared_from_this()] {
    self->Lost("write", "the peer has not reconnected with a trusted certificate");
  });
}

bool StreamWriter::EndBetweenWrites() {
  std::shared_ptr<http::Exchange> exchange;
  {
    absl::MutexLock lock(&mutex_);
    if (writing_) return false;
    exchange.swap(exchange_);
  }
  exchange->End();
  return true;
}

bool StreamWriter::Detach() {
  heartbeat_.Cancel();
  // Clears exchange_ first, because End() invokes callbacks.
  std::shared_ptr<http::Exchange> exchange;
  {
    absl::MutexLock lock(&mutex_);
    exchange.swap(exchange_);
  }
  if (exchange != nullptr) exchange->End();
  if (queue_.Close() && !stopped_) context_->handler->OnUnreachable(to_);
  return exchange != nullptr;
}

}  // namespace kvorum::server::peer
