#include "server/peer/stream_writer.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/log/log.h"
#include "base/strings.h"
#include "server/peer/codec.h"
#include "server/version.h"

namespace kvorum::server::peer {
namespace {

// Limits of a single write.
constexpr size_t kWriteMessages = 2048;
constexpr size_t kWriteBytes = 1 << 20;
// Maximum framing overhead per message or entry.
constexpr size_t kFrameBytes = 24;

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

MessageQueue::Result StreamWriter::Push(raft::Message&& message) {
  if (IsStale()) return MessageQueue::Result::kClosed;
  const MessageQueue::Result result = queue_.Push(std::move(message));
  if (result == MessageQueue::Result::kQueuedFirst) {
    context_->accept_loop->Post([self = shared_from_this()] { self->Pump(); });
  }
  return result;
}

void StreamWriter::Attach(std::shared_ptr<http::Exchange> exchange) {
  if (stopped_) {
    exchange->Respond(http::AndClose(http::TextReply(404, "error sender not found")));
    return;
  }
  LOG_INFO("set message encoder", {"from", HexId(context_->self())}, {"to", HexId(to_)},
           {"stream-type", StreamName(kind_)});
  if (Detach()) {
    LOG_WARN("closed TCP streaming connection with remote peer",
             {"stream-writer-type", StreamName(kind_)},
             {"local-member-id", HexId(context_->self())}, {"remote-peer-id", HexId(to_)});
  }
  exchange_ = std::move(exchange);
  encoder_ = NewStreamEncoder(kind_);
  stale_at_ = TimePoint::max();
  // Opens the queue first, because the peer may rely on the stream once it sees the headers.
  queue_.Open();
  status_->Activate();
  exchange_->OnGone([self = shared_from_this(), mine = exchange_.get()] {
    if (self->exchange_.get() == mine) self->Lost("write", "connection closed by remote peer");
  });
  http::Headers headers = {{"X-Server-Version", kServerVersion},
                           {"X-Etcd-Cluster-ID", HexId(context_->identity.cluster())},
                           {"Connection", "close"}};
  context_->identity.AddIncarnation(exchange_->request(), &headers);
  exchange_->StartResponse(http::kOk, std::move(headers));
  Write("", /*counted_bytes=*/0);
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
  if (std::exchange(pumping_, true)) return;
  while (!writing_ && exchange_ != nullptr && WriteNext()) {
  }
  pumping_ = false;
}

bool StreamWriter::WriteNext() {
  const std::vector<raft::Message> messages = queue_.Take(kWriteMessages, kWriteBytes);
  if (messages.empty()) return false;
  size_t counted_bytes = 0;
  size_t entries = 0;
  for (const raft::Message& message : messages) {
    counted_bytes += MessageSize(message);
    entries += message.entries.size();
  }
  std::string bytes;
  bytes.reserve(counted_bytes + kFrameBytes * (messages.size() + entries));
  for (const raft::Message& message : messages) encoder_->Append(&bytes, message);
  Write(std::move(bytes), counted_bytes);
  return true;
}

void StreamWriter::Write(std::string bytes, size_t counted_bytes) {
  writing_ = true;
  exchange_->Write(std::move(bytes), [self = shared_from_this(), mine = exchange_.get(),
                                      counted_bytes](const Status& status) {
    if (self->exchange_.get() != mine) return;
    self->writing_ = false;
    if (!status.ok()) {
      self->Lost("write", ToStd(status.message()));
      self->context_->handler->OnUnreachable(self->to_);
      return;
    }
    self->status_->metrics().sent_bytes().Add(counted_bytes);
    self->Pump();
  });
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
  if (!writing_) {
    const size_t bytes = MessageSize({.type = raft::MessageType::kHeartbeat});
    std::string frame;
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

bool StreamWriter::Detach() {
  heartbeat_.Cancel();
  if (exchange_ == nullptr) return false;
  // Clears exchange_ first, because End() invokes callbacks.
  const auto exchange = std::exchange(exchange_, nullptr);
  exchange->End();
  if (queue_.Close() && !stopped_) context_->handler->OnUnreachable(to_);
  writing_ = false;
  return true;
}

}  // namespace kvorum::server::peer
