#include "server/peer/messages/stream_reader.h"

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "base/strings.h"
#include "base/threads/wakeup_batch.h"
#include "server/peer/codec/codec.h"
#include "server/peer/link/duplicate_reports.h"
#include "server/peer/messages/stream_writer.h"

namespace kvorum::server::peer {
namespace {

constexpr size_t kMaxRefusalBytes = 4 << 10;
constexpr int kGone = 410;

std::string StreamPath(StreamKind kind, MemberId self) {
  return StrCat("/raft/stream/", kind == StreamKind::kMsgApp ? "msgapp/" : "message/", HexId(self));
}

}  // namespace

StreamReader::StreamReader(const PeerContext* context, MemberId from, StreamKind kind,
                           std::shared_ptr<UrlPicker> picker, std::shared_ptr<PeerStatus> status)
    : context_(context),
      from_(from),
      kind_(kind),
      picker_(std::move(picker)),
      status_(std::move(status)),
      redial_(context->accept_loop.get()) {}

void StreamReader::Start() {
  LOG_INFO("started stream reader with remote peer", {"stream-reader-type", StreamName(kind_)},
           {"local-member-id", HexId(context_->self())}, {"remote-peer-id", HexId(from_)});
  Dial();
}

void StreamReader::Stop() {
  if (std::exchange(stopped_, true)) return;
  redial_.Cancel();
  if (connection_ != nullptr) connection_->Close();
  if (replaced_ != nullptr) replaced_->Close();
  LOG_INFO("stopped stream reader with remote peer", {"stream-reader-type", StreamName(kind_)},
           {"local-member-id", HexId(context_->self())}, {"remote-peer-id", HexId(from_)});
}

// Closing the connection fails the pending read, which redials.
void StreamReader::RedialUnlessFrom(const std::string& incarnation) {
  if (!source_.empty() && source_ != incarnation) connection_->Close();
}

void StreamReader::Dial() {
  if (stopped_) return;
  url_ = picker_->Pick();
  LOG_DEBUG("dial stream reader", {"from", HexId(context_->self())}, {"to", HexId(from_)},
            {"address", url_.text + StreamPath(kind_, context_->self())});
  connection_ = http::ClientConnection::New(context_->accept_loop.get(), context_->dial);
  connection_->Connect(url_, context_->timing.dial_timeout,
                       [self = shared_from_this()](const Status& status) {
                         if (status.ok()) {
                           self->refusals_ = 0;
                           self->SendRequest();
                         } else {
                           self->CountRefusal();
                           self->DialFailed(ToStd(status.message()));
                         }
                       });
}

void StreamReader::SendRequest() {
  http::Headers headers = context_->identity.request_headers();
  headers.emplace_back("X-Raft-To", HexId(from_));
  auto request = std::make_shared<const std::string>(
      http::RequestHead("GET", StreamPath(kind_, context_->self()), http::HostHeader(url_), headers,
                        http::BodyFraming()));
  connection_->Send(
      request, context_->timing.io_timeout, [self = shared_from_this()](const Status& status) {
        if (!status.ok()) {
          self->DialFailed(ToStd(status.message()));
          return;
        }
        self->connection_->ReadHead(self->context_->timing.io_timeout,
                                    [self](const Status& status) { self->OnHead(status); });
      });
}

void StreamReader::OnHead(const Status& status) {
  if (!status.ok()) {
    DialFailed(ToStd(status.message()));
    return;
  }
  if (!StreamVersionIsUsable(http::FindHeader(connection_->headers(), "X-Server-Version"))) {
    // A version mismatch does not affect the peer's active status.
    picker_->Unreachable(url_);
    connection_->Close();
    Redial();
    return;
  }
  if (connection_->status() == http::kPreconditionFailed) {
    ReadRefusal("");
    return;
  }
  if (connection_->status() != http::kOk) {
    Refused(connection_->status(), "");
    return;
  }
  if (!stopped_) context_->handler->OnDirectoryAccepted(from_);
  if (HasOtherDirectory(*context_, from_, connection_->headers())) {
    DialFailed(kOtherDirectory);
    return;
  }
  was_connected_ = true;
  source_ = context_->identity.IncarnationOf(from_, connection_->headers());
  status_->set_has_incarnation(!source_.empty());
  status_->Activate();
  LOG_INFO("established TCP streaming connection with remote peer",
           {"stream-reader-type", StreamName(kind_)}, {"local-member-id", HexId(context_->self())},
           {"remote-peer-id", HexId(from_)});
  decoder_ = NewStreamDecoder(kind_, from_, context_->self());
  Read();
}

void StreamReader::ReadRefusal(std::string so_far) {
  connection_->ReadSome(
      context_->timing.io_timeout,
      [self = shared_from_this(), so_far](const StatusOr<std::string_view>& chunk) mutable {
        if (chunk.ok() && !chunk->empty() && so_far.size() < kMaxRefusalBytes) {
          self->ReadRefusal(so_far.append(*chunk));
        } else {
          self->Refused(http::kPreconditionFailed, std::move(so_far));
        }
      });
}

void StreamReader::Refused(int http_status, std::string text) {
  if (text.ends_with('\n')) text.pop_back();
  std::string reason = StrCat("unhandled http status ", http_status);
  if (http_status == kGone) {
    reason = "the member has been permanently removed from the cluster";
    if (!stopped_) context_->handler->OnRemovedFromCluster();
  } else if (http_status == http::kConflict) {
    reason = "another process responds at this member's peer URL";
    if (!stopped_) context_->duplicates->OnRejectedBy(from_);
  } else if (http_status == http::kNotFound) {
    reason = StrCat("peer ", HexId(from_), " failed to find local node ", HexId(context_->self()));
  } else if (text == kOtherDirectory) {
    reason = "the peer knows this member with other data";
    if (!stopped_) context_->handler->OnDirectoryRejected(from_);
  } else if (text == kIncompatibleVersion) {
    reason = text;
    LOG_WARN("request sent was ignored by remote peer due to server version incompatibility",
             {"local-member-id", HexId(context_->self())}, {"remote-peer-id", HexId(from_)},
             {"error", text});
  } else if (text == kClusterIdMismatch) {
    reason = text;
    const std::string* const cluster =
        http::FindHeader(connection_->headers(), "X-Etcd-Cluster-ID");
    LOG_WARN("request sent was ignored by remote peer due to cluster ID mismatch",
             {"remote-peer-id", HexId(from_)},
             {"remote-peer-cluster-id", cluster == nullptr ? "" : cluster->c_str()},
             {"local-member-id", HexId(context_->self())},
             {"local-member-cluster-id", HexId(context_->identity.cluster())}, {"error", text});
  } else if (http_status == http::kPreconditionFailed) {
    reason = StrCat("unhandled error \"", text, "\" when precondition failed");
  }
  DialFailed(reason);
}

void StreamReader::Read() {
  connection_->ReadSome(context_->timing.io_timeout,
                        [self = shared_from_this()](const StatusOr<std::string_view>& chunk) {
                          self->OnChunk(chunk);
                        });
}

void StreamReader::OnChunk(const StatusOr<std::string_view>& chunk) {
  if (stopped_) return;
  if (!chunk.ok() || chunk->empty()) {
    Lost(chunk.status());
    return;
  }
  // A request from before this stream can fail later, and nothing else would undo its verdict.
  status_->Activate();
  const Status status = Feed(*decoder_, *chunk);
  if (!status.ok()) return Lost(status);
  connection_->draining() && replaced_ == nullptr ? Replace() : Read();
}

Status StreamReader::Feed(StreamDecoder& decoder, std::string_view chunk) {
  const Status status = decoder.Feed(chunk, &messages_);
  {
    WakeupBatch inline_stages;  // The idle raft loop may handle the messages on this thread.
    for (raft::Message& message : messages_) Receive(std::move(message));
  }
  messages_.clear();
  return status;
}

void StreamReader::Replace() {
  source_.clear();
  replaced_ = connection_;
  replaced_decoder_ = std::move(decoder_);
  ReadReplaced();
  Dial();
}

void StreamReader::ReadReplaced() {
  replaced_->ReadSome(context_->timing.io_timeout,
                      [self = shared_from_this()](const StatusOr<std::string_view>& chunk) {
                        const bool more = !self->stopped_ && chunk.ok() && !chunk->empty() &&
                                          self->Feed(*self->replaced_decoder_, *chunk).ok();
                        more ? self->ReadReplaced()
                             : std::exchange(self->replaced_, nullptr)->Close();
                      });
}

void StreamReader::Receive(raft::Message message) {
  status_->metrics().received_bytes().Add(MessageSize(message));
  const raft::MessageType type = message.type;
  if (Deliver(*context_, std::move(message)) != Delivery::kDropped) return;
  const bool active = status_->active();
  LOG_WARN(active ? "dropped internal Raft message since receiving buffer is full (overloaded "
                    "network)"
                  : "dropped Raft message since receiving buffer is full (overloaded network)",
           {"message-type", raft::Name(type)}, {"local-member-id", HexId(context_->self())},
           {"from", HexId(from_)}, {"remote-peer-id", HexId(context_->self())},
           {"remote-peer-active", active});
  status_->metrics().ReceiveFailed();
}

// An exited process refuses connections. The exit is reported only after every URL has refused in
// turn.
void StreamReader::CountRefusal() {
  refusals_ = connection_->refused() ? refusals_ + 1 : 0;
  if (stopped_ || !was_connected_ || refusals_ < picker_->urls().size()) return;
  was_connected_ = false;
  context_->handler->OnProcessEnded(from_);
}

void StreamReader::DialFailed(std::string_view reason) {
  connection_->Close();
  if (stopped_) return;
  picker_->Unreachable(url_);
  status_->Deactivate("dial", StreamName(kind_), reason);
  Redial();
}

// A clean EOF means that the peer closed the stream deliberately, so it stays active.
void StreamReader::Lost(const Status& status) {
  source_.clear();
  connection_->Close();
  LOG_WARN("lost TCP streaming connection with remote peer",
           {"stream-reader-type", StreamName(kind_)}, {"local-member-id", HexId(context_->self())},
           {"remote-peer-id", HexId(from_)},
           {"error", status.ok() ? "EOF" : std::string(status.message())});
  if (absl::IsDeadlineExceeded(status)) picker_->Unreachable(url_);
  if (!status.ok()) status_->Deactivate("read", StreamName(kind_), ToStd(status.message()));
  Redial();
}

// Rate-limits dials. The first attempt after a quiet period is immediate.
void StreamReader::Redial() {
  if (stopped_) return;
  const TimePoint now = SystemClock().Now();
  const Duration delay = std::max(Duration::zero(), next_dial_ - now);
  next_dial_ = std::max(now, next_dial_) + context_->timing.redial_interval;
  redial_.After(delay, [self = shared_from_this()] { self->Dial(); });
}

}  // namespace kvorum::server::peer
