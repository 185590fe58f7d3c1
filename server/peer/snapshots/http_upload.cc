#include "server/peer/snapshots/http_upload.h"

#include <functional>
#include <utility>

#include "base/bytes.h"
#include "base/strings.h"
#include "base/varint.h"
#include "net/http/client/client_connection.h"
#include "server/peer/codec/checkpoint_codec.h"

namespace kvorum::server::peer {
namespace {

// The receiver may be blocked on its disk for a while. etcd has no timeout here.
constexpr Duration kUploadWriteTimeout = std::chrono::minutes(1);
// Time allowed for the receiver to verify and sync the snapshot, and pass the message to Raft.
constexpr Duration kUploadResponseTimeout = std::chrono::minutes(5);
// A bbolt file is verified by reading it again, so the timeout grows by a second for this much.
constexpr uint64_t kVerifiedBytesPerSecond = 20 << 20;
// The largest response has an offset for each file of a checkpoint.
constexpr size_t kMaxUploadReplyBytes = kMaxCheckpointFiles * kMaxVarintBytes;
constexpr int kHttpForbidden = 403;

// One request, which runs on its own event loop.
class UploadRequest : public std::enable_shared_from_this<UploadRequest> {
 public:
  UploadRequest(const PeerContext* context, http::IoLoop* loop, UploadChannel::Body body,
                size_t chunk_bytes)
      : context_(context),
        loop_(loop),
        body_(std::move(body)),
        chunk_bytes_(chunk_bytes),
        connection_(http::ClientConnection::New(loop, context->dial)),
        response_timer_(loop) {}

  void Start(const Url& url, std::string head) {
    head_ = std::move(head);
    connection_->Connect(url, context_->timing.dial_timeout,
                         [self = shared_from_this()](const Status& status) {
                           if (!status.ok()) return self->End(status);
                           self->connected_ = true;
                           self->ReadResponse();
                           self->Send(std::move(self->head_), /*last=*/self->body_ == nullptr);
                         });
  }
  bool connected() const { return connected_; }
  StatusOr<http::Reply> TakeResult() {
    RETURN_IF_ERROR(result_);
    return std::move(reply_);
  }

 private:
  // A failed write closes the connection, so that ReadResponse ends the request.
  void Send(std::string bytes, bool last) {
    connection_->Send(std::make_shared<const std::string>(std::move(bytes)), kUploadWriteTimeout,
                      [self = shared_from_this(), last](const Status& status) {
                        self->write_error_ = status;
                        if (!status.ok() || self->has_response_) return;
                        last ? self->StartResponseTimer() : self->SendChunk();
                      });
  }

  void SendChunk() {
    const StatusOr<std::string> chunk = body_(chunk_bytes_);
    if (!chunk.ok()) return End(chunk.status());
    body_bytes_ += chunk->size();
    Send(chunk->empty() ? std::string(http::kLastChunk) : http::Chunk(*chunk), chunk->empty());
  }

  void StartResponseTimer() {
    const std::chrono::seconds verifying(body_bytes_ / kVerifiedBytesPerSecond);
    response_timer_.After(
        body_ == nullptr ? context_->timing.query_timeout : kUploadResponseTimeout + verifying,
        [self = shared_from_this()] { self->End(absl::DeadlineExceededError("i/o timeout")); });
  }

  // Runs during the upload, because a recipient that refuses it responds early and stops reading.
  // Behind a proxy, the writes may then stall instead of failing.
  void ReadResponse() {
    connection_->ReadHead(Duration::max(), [self = shared_from_this()](const Status& status) {
      self->has_response_ = true;
      if (!status.ok()) return self->End(self->write_error_.ok() ? status : self->write_error_);
      self->reply_.status = self->connection_->status();
      self->reply_.headers = self->connection_->headers();
      self->ReadBody();
    });
  }

  void ReadBody() {
    connection_->ReadSome(context_->timing.io_timeout,
                          [self = shared_from_this()](const StatusOr<std::string_view>& chunk) {
                            const bool has_result = self->reply_.status == http::kOk;
                            const size_t limit = has_result ? kMaxUploadReplyBytes : kMaxReplyBytes;
                            if (chunk.ok() && !chunk->empty() && self->reply_.body.size() < limit) {
                              self->reply_.body += *chunk;
                              return self->ReadBody();
                            }
                            // An error response is of use even if its text is incomplete.
                            self->End(has_result ? chunk.status() : absl::OkStatus());
                          });
  }

  void End(const Status& status) {
    if (std::exchange(ended_, true)) return;
    result_ = status;
    connection_->Close();
    loop_->Finish();
  }

  const PeerContext* const context_;
  http::IoLoop* const loop_;
  const UploadChannel::Body body_;
  const size_t chunk_bytes_;
  const std::shared_ptr<http::ClientConnection> connection_;
  http::Timer response_timer_;
  std::string head_;
  uint64_t body_bytes_ = 0;    // Sent so far.
  bool has_response_ = false;  // Also true if reading it has failed.
  bool connected_ = false;
  bool ended_ = false;
  Status write_error_;
  http::Reply reply_;
  Status result_ = absl::CancelledError("stopped");
};

}  // namespace

StatusOr<http::Reply> HttpUpload::Get(std::string_view path) { return Request(path, nullptr); }

StatusOr<http::Reply> HttpUpload::Post(std::string_view path, const std::string& envelope,
                                       const Body& rest) {
  const std::string prefix = BigEndian64(envelope.size()) + envelope;
  size_t taken = 0;
  const auto next_chunk = [&](size_t max_bytes) -> StatusOr<std::string> {
    std::string chunk = prefix.substr(taken, max_bytes);
    taken += chunk.size();
    if (chunk.empty()) {
      ASSIGN_OR_RETURN(chunk, rest(max_bytes));
    }
    const TimePoint now = SystemClock().Now();
    const TimePoint due = rate_->Reserve(chunk.size(), now);
    if (due > now && cancelled_.WaitUntil(due)) return absl::CancelledError("stopped");
    return chunk;
  };
  ASSIGN_OR_RETURN(http::Reply reply, Request(path, next_chunk));
  if (reply.status == kHttpForbidden || reply.status == http::kPreconditionFailed) {
    return CheckPostReply(*context_, to_, StrCat(url_.text, path), reply);
  }
  return reply;
}

bool HttpUpload::Pause(Duration duration) {
  picker_->Unreachable(url_);
  return !cancelled_.WaitFor(duration);
}

void HttpUpload::Cancel() {
  cancelled_.Notify();
  absl::MutexLock lock(&mutex_);
  if (loop_ != nullptr) loop_->Finish();
}

StatusOr<std::shared_ptr<http::IoLoop>> HttpUpload::NewLoop() {
  ASSIGN_OR_RETURN(std::shared_ptr<http::IoLoop> loop, http::IoLoop::New());
  std::shared_ptr<http::IoLoop> previous;  // It is destroyed without the lock.
  {
    absl::MutexLock lock(&mutex_);
    previous = std::exchange(loop_, loop);
  }
  // Cancel notifies first, so it either finds this loop or is seen here.
  if (cancelled_.WaitFor(Duration::zero())) return absl::CancelledError("stopped");
  return loop;
}

StatusOr<http::Reply> HttpUpload::Request(std::string_view path, const Body& body) {
  const bool posts = body != nullptr;
  http::Headers headers = context_->identity.request_headers();
  if (posts) headers.emplace_back("Content-Type", "application/octet-stream");
  for (size_t attempts = picker_->urls().size();; --attempts) {
    url_ = picker_->Pick();
    ASSIGN_OR_RETURN(const std::shared_ptr<http::IoLoop> loop, NewLoop());
    const std::string head = http::RequestHead(posts ? "POST" : "GET", path, http::HostHeader(url_),
                                               headers, {.chunked = posts});
    const auto request =
        std::make_shared<UploadRequest>(context_, loop.get(), body, rate_->chunk_bytes());
    loop->Post([&] { request->Start(url_, head); });
    loop->Run();
    if (request->connected() || attempts == 1) return request->TakeResult();
    picker_->Unreachable(url_);
  }
}

}  // namespace kvorum::server::peer
