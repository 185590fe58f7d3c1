#include "server/peer/snapshot_sender.h"

#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/go/human_bytes.h"
#include "base/log/log.h"
#include "base/strings.h"
#include "base/threads/start_thread.h"
#include "net/http/client_connection.h"
#include "server/peer/codec.h"

namespace kvorum::server::peer {
namespace {

constexpr size_t kReadBytes = 256 << 10;
// The receiver may be blocked on its disk for a while. etcd has no timeout here.
constexpr Duration kWriteTimeout = std::chrono::minutes(1);
// Time allowed for the receiver to sync the snapshot and pass the message to Raft.
constexpr Duration kResponseTimeout = std::chrono::minutes(5);

// One upload, which runs on its own event loop.
class Upload : public std::enable_shared_from_this<Upload> {
 public:
  Upload(const PeerContext* context, http::IoLoop* loop, SnapshotSenders::Job* job, Url url)
      : context_(context),
        loop_(loop),
        job_(*job),
        url_(std::move(url)),
        connection_(http::ClientConnection::New(loop, context->dial)) {}

  void Start(uint64_t announced_bytes) {
    left_bytes_ = announced_bytes;
    connection_->Connect(url_, context_->timing.dial_timeout, Then([this] { SendEnvelope(); }));
  }
  const Status& result() const { return result_; }

 private:
  http::ClientConnection::Done Then(std::function<void()> next) {
    return [self = shared_from_this(), next = std::move(next)](const Status& status) {
      status.ok() ? next() : self->End(status);
    };
  }
  // Like Then, but reads the response after a failed write, because it may explain the failure.
  http::ClientConnection::Done ThenOrReadResponse(std::function<void()> next) {
    return [self = shared_from_this(), next = std::move(next)](const Status& status) {
      if (status.ok()) {
        next();
      } else {
        self->write_error_ = status;
        self->ReadResponse();
      }
    };
  }

  void SendEnvelope() {
    http::Headers headers = context_->identity.request_headers();
    headers.emplace_back("Content-Type", "application/octet-stream");
    std::string envelope;
    AppendBigEndian64(&envelope, MessageSize(job_.message));
    AppendMessage(&envelope, job_.message);
    std::string bytes = http::RequestHead("POST", "/raft/snapshot", http::HostHeader(url_), headers,
                                          {.chunked = true}) +
                        http::Chunk(envelope);
    connection_->Send(std::make_shared<const std::string>(std::move(bytes)), kWriteTimeout,
                      ThenOrReadResponse([this] { SendChunk(); }));
  }

  void SendChunk() {
    StatusOr<std::string> chunk = job_.source->Read(kReadBytes);
    if (!chunk.ok()) {
      End(chunk.status());
    } else if (chunk->size() > left_bytes_ || (chunk->empty() && left_bytes_ > 0)) {
      End(absl::DataLossError("the size of the database differs from the announced size"));
    } else if (chunk->empty()) {
      connection_->Send(std::make_shared<const std::string>(http::kLastChunk), kWriteTimeout,
                        ThenOrReadResponse([this] { ReadResponse(); }));
    } else {
      left_bytes_ -= chunk->size();
      connection_->Send(std::make_shared<const std::string>(http::Chunk(*chunk)), kWriteTimeout,
                        ThenOrReadResponse([this] { SendChunk(); }));
    }
  }

  void ReadResponse() {
    connection_->ReadHead(kResponseTimeout, [self = shared_from_this()](const Status& status) {
      if (!status.ok()) {
        self->End(self->write_error_.ok() ? status : self->write_error_);
        return;
      }
      self->reply_.status = self->connection_->status();
      self->reply_.headers = self->connection_->headers();
      self->ReadBody();
    });
  }

  void ReadBody() {
    connection_->ReadSome(context_->timing.io_timeout, [self = shared_from_this()](
                                                           const StatusOr<std::string>& chunk) {
      if (chunk.ok() && !chunk->empty() && self->reply_.body.size() < kMaxReplyBytes) {
        self->reply_.body += *chunk;
        self->ReadBody();
        return;
      }
      self->End(CheckPostReply(*self->context_, self->job_.message.to,
                               self->url_.text + "/raft/snapshot", self->reply_));
    });
  }

  void End(const Status& status) {
    result_ = status;
    connection_->Close();
    loop_->Finish();
  }

  const PeerContext* const context_;
  http::IoLoop* const loop_;
  SnapshotSenders::Job& job_;
  const Url url_;
  const std::shared_ptr<http::ClientConnection> connection_;
  uint64_t left_bytes_ = 0;
  Status write_error_;
  http::Reply reply_;
  Status result_ = absl::CancelledError("stopped");
};

Status UploadOver(http::IoLoop* loop, const PeerContext* context, SnapshotSenders::Job* job,
                  const Url& url, uint64_t size_bytes) {
  const auto upload = std::make_shared<Upload>(context, loop, job, url);
  loop->Post([upload, size_bytes] { upload->Start(size_bytes); });
  loop->Run();
  return upload->result();
}

// Runs one job to completion and reports its outcome.
void Run(const PeerContext* context, http::IoLoop* loop, SnapshotSenders::Job job) {
  const TimePoint begin = SystemClock().Now();
  const MemberId to = job.message.to;
  const uint64_t index = job.message.snapshot->metadata.index.value();
  SnapshotMeter meter(SnapshotMeter::Direction::kSend, HexId(to));
  const Url url = job.picker->Pick();
  const StatusOr<uint64_t> size = job.source->Open();
  const uint64_t bytes = size.value_or(0);
  LOG_INFO("sending database snapshot", {"snapshot-index", index}, {"remote-peer-id", HexId(to)},
           {"bytes", bytes}, {"size", HumanBytes(bytes)});
  const Status status = size.ok() ? UploadOver(loop, context, &job, url, bytes) : size.status();
  if (status.ok()) {
    job.status->Activate();
    context->handler->OnSnapshotSent(to, true);
    LOG_INFO("sent database snapshot", {"snapshot-index", index}, {"remote-peer-id", HexId(to)},
             {"bytes", bytes}, {"size", HumanBytes(bytes)});
    job.status->metrics().sent_bytes().Add(bytes);
    meter.Succeeded(SystemClock().Now() - begin);
    return;
  }
  LOG_WARN("failed to send database snapshot", {"snapshot-index", index},
           {"remote-peer-id", HexId(to)}, {"bytes", bytes}, {"size", HumanBytes(bytes)},
           {"error", status});
  job.picker->Unreachable(url);
  job.status->Deactivate("post", "sendMsgSnap", ToStd(status.message()));
  job.status->metrics().SendFailed();
  meter.Failed();
  context->handler->OnUnreachable(to);
  context->handler->OnSnapshotSent(to, false);
}

}  // namespace

SnapshotSenders::~SnapshotSenders() { Stop(); }

bool SnapshotSenders::Start(Job job) {
  absl::MutexLock lock(&mutex_);
  JoinFinished();
  if (stopped_ || tasks_.size() >= kMaxOutgoingSnapshots) return false;
  StatusOr<std::shared_ptr<http::IoLoop>> loop = http::IoLoop::New();
  if (!loop.ok()) {
    LOG_WARN("cannot send a database snapshot", {"remote-peer-id", HexId(job.message.to)},
             {"error", loop.status()});
    return false;
  }
  Task& task = tasks_.emplace_back();
  task.to = job.message.to;
  task.loop = *std::move(loop);
  auto thread = StartThread("peer-snap-send", [this, &task, job = std::move(job)]() mutable {
    Run(context_, task.loop.get(), std::move(job));
    task.done = true;
  });
  if (!thread.ok()) {
    LOG_WARN("cannot send a database snapshot", {"remote-peer-id", HexId(task.to)},
             {"error", thread.status()});
    tasks_.pop_back();
    return false;
  }
  task.thread = *std::move(thread);
  return true;
}

void SnapshotSenders::Cancel(MemberId peer) {
  absl::MutexLock lock(&mutex_);
  for (Task& task : tasks_) {
    if (task.to == peer) task.loop->Finish();
  }
}

void SnapshotSenders::Stop() {
  std::list<Task> tasks;
  {
    absl::MutexLock lock(&mutex_);
    stopped_ = true;
    tasks.swap(tasks_);
  }
  for (Task& task : tasks) task.loop->Finish();
  for (Task& task : tasks) task.thread.join();
}

void SnapshotSenders::JoinFinished() {
  tasks_.remove_if([](Task& task) {
    if (!task.done) return false;
    task.thread.join();
    return true;
  });
}

}  // namespace kvorum::server::peer
