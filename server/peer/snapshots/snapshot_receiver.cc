#include "server/peer/snapshots/snapshot_receiver.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "base/go/human_bytes.h"
#include "base/log/log.h"
#include "base/strings.h"
#include "base/threads/worker_pool.h"
#include "server/peer/codec/checkpoint_codec.h"
#include "server/peer/codec/codec.h"
#include "server/peer/link/metrics.h"

namespace kvorum::server::peer {
namespace {

constexpr size_t kLengthBytes = 8;
// Size of the chunks passed to a worker.
constexpr size_t kStoreBytes = 1 << 20;
constexpr char kUnknownSender[] = "UNKNOWN_SNAPSHOT_SENDER";
constexpr auto kReceive = SnapshotMeter::Direction::kReceive;

}  // namespace

// The workers, and the count of active requests. A worker is one thread that is lent to one request
// at a time, so it has deleted the file of a failed request before it begins the next.
struct SnapshotReceivers::Shared {
  Shared(const PeerContext* the_context, std::function<bool(MemberId)> the_is_peer)
      : context(the_context),
        is_peer(std::move(the_is_peer)),
        headers{{"X-Etcd-Cluster-ID", HexId(context->identity.cluster())}} {}

  // Fails if all workers are busy and no further thread can be started.
  StatusOr<WorkerPool*> Borrow() {
    absl::MutexLock lock(&mutex);
    if (idle.empty() && workers.size() < kMaxIncomingSnapshots) {
      auto started = std::make_unique<WorkerPool>(/*queue_length=*/SIZE_MAX);
      started->Start(1, {.name = "peer-snap-recv"});
      RETURN_IF_ERROR(started->EnsureThread());
      workers.push_back(std::move(started));
      idle.push_back(workers.back().get());
    }
    if (idle.empty()) return absl::UnavailableError("too many snapshots at the same time");
    WorkerPool* const worker = idle.back();
    idle.pop_back();
    return worker;
  }
  void Return(WorkerPool* worker) {
    absl::MutexLock lock(&mutex);
    idle.push_back(worker);
  }

  const PeerContext* const context;
  const std::function<bool(MemberId)> is_peer;
  const http::Headers headers;  // Added to every response.
  std::atomic<size_t> requests = 0;
  absl::Mutex mutex;
  std::vector<std::unique_ptr<WorkerPool>> workers ABSL_GUARDED_BY(mutex);
  std::vector<WorkerPool*> idle ABSL_GUARDED_BY(mutex);
};

// Handles one request. Its worker has at most one task, and the event loop does not touch this
// object until that task finishes, so the fields need no lock.
class SnapshotReceivers::Reception : public std::enable_shared_from_this<Reception> {
 public:
  Reception(std::shared_ptr<Shared> shared, std::shared_ptr<http::Exchange> exchange,
            SnapshotRequest kind)
      : shared_(std::move(shared)), exchange_(std::move(exchange)), kind_(kind) {
    ++shared_->requests;
  }
  // The worker deletes an uncommitted snapshot file, because that can be slow.
  ~Reception() {
    --shared_->requests;
    if (worker_ == nullptr) return;
    // Run fails only during Stop, and this thread then deletes the file.
    (void)worker_->Run([receiver = std::shared_ptr<SnapshotReceiver>(std::move(receiver_))] {});
    shared_->Return(worker_);
  }

  void Start() {
    if (shared_->requests > kMaxSnapshotRequests) {
      SaveFailed(absl::UnavailableError("too many requests"));
    } else {
      ReadEnvelope();
    }
  }

 private:
  void ReadEnvelope() {
    Read([this](const Status& status) { status.ok() ? TakeEnvelope() : BadEnvelope(status); });
  }

  const PeerContext& context() const { return *shared_->context; }
  std::string LocalId() const { return HexId(context().self()); }

  // Adds the next bytes to buffer_.
  void Read(std::function<void(Status)> done) {
    using State = http::BodyChunk::State;
    exchange_->ReadBody([self = shared_from_this(),
                         done = std::move(done)](const http::BodyChunk& chunk) {
      self->buffer_ += chunk.bytes;
      self->ended_ = chunk.state == State::kEnd;
      done(chunk.state == State::kBroken ? absl::UnavailableError(chunk.error) : absl::OkStatus());
    });
  }
  // Runs `task` on the worker, then `next` on the event loop. `next` is dropped if the transport
  // has stopped.
  void Block(std::function<void()> task, std::function<void()> next) {
    const bool queued = worker_->Run(
        [self = shared_from_this(), task = std::move(task), next = std::move(next)]() mutable {
          task();
          const std::shared_ptr<http::IoLoop> loop = self->context().accept_loop;
          loop->Post([self = std::move(self), next = std::move(next)] { next(); });
        });
    CHECK(queued);
  }

  void TakeEnvelope() {
    const bool has_length = buffer_.size() >= kLengthBytes;
    const uint64_t length = has_length ? ReadBigEndian64(buffer_) : 0;
    if (length > kMaxSnapshotMessageBytes) {
      BadEnvelope(absl::ResourceExhaustedError("rafthttp: error limit exceeded"));
    } else if (has_length && buffer_.size() - kLengthBytes >= length) {
      OnEnvelope(length);
    } else if (ended_) {
      BadEnvelope(absl::UnavailableError("unexpected EOF"));
    } else {
      ReadEnvelope();
    }
  }

  Status DecodeEnvelope(std::string_view bytes) {
    if (kind_ == SnapshotRequest::kBboltFile) {
      ASSIGN_OR_RETURN(message_, DecodeMessage(bytes));
    } else {
      ASSIGN_OR_RETURN(offer_, DecodeOffer(bytes));
      message_ = offer_.message;
    }
    return absl::OkStatus();
  }

  void OnEnvelope(size_t length) {
    const Status decoded = DecodeEnvelope(std::string_view(buffer_).substr(kLengthBytes, length));
    if (!decoded.ok()) {
      BadEnvelope(decoded);
      return;
    }
    message_bytes_ = length;
    buffer_.erase(0, kLengthBytes + length);
    if (message_.type != raft::MessageType::kSnap || message_.snapshot == nullptr) {
      LOG_WARN("unexpected Raft message type", {"local-member-id", LocalId()},
               {"remote-snapshot-sender-id", HexId(message_.from)},
               {"message-type", raft::Name(message_.type)});
      Refuse(400, "wrong raft message type");
      return;
    }
    Begin();
  }

  void Begin() {
    from_ = HexId(message_.from);
    if (kind_ != SnapshotRequest::kCheckpointOffer) {
      LOG_INFO("receiving database snapshot", {"local-member-id", LocalId()},
               {"remote-snapshot-sender-id", from_}, {"incoming-snapshot-index", index()},
               {"incoming-snapshot-message-size-bytes", message_bytes_},
               {"incoming-snapshot-message-size", HumanBytes(message_bytes_)});
    }
    const StatusOr<WorkerPool*> worker = shared_->Borrow();
    if (!worker.ok()) {
      SaveFailed(absl::UnavailableError(worker.status().message()));
      return;
    }
    worker_ = *worker;
    meter_ = std::make_unique<SnapshotMeter>(
        kReceive, shared_->is_peer(message_.from) ? from_ : kUnknownSender);
    Block([this] { status_ = OpenReceiver(); },
          [this] {
            if (status_.ok() && kind_ == SnapshotRequest::kCheckpointOffer) {
              Reply({.headers = shared_->headers, .body = EncodeOffsets(offsets_)});
            } else {
              Store(std::exchange(buffer_, {}));
            }
          });
  }

  Status OpenReceiver() {
    if (kind_ == SnapshotRequest::kBboltFile) {
      ASSIGN_OR_RETURN(receiver_, context().handler->BeginSnapshot(message_));
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(CheckpointReception reception, context().handler->BeginCheckpoint(offer_));
    receiver_ = std::move(reception.receiver);
    offsets_ = std::move(reception.offsets);
    if (kind_ == SnapshotRequest::kCheckpointOffer) return absl::OkStatus();
    return CheckOffsets(offer_, offsets_);
  }

  void Store(std::string bytes) {
    if (!status_.ok()) {
      SaveFailed(status_);
      return;
    }
    database_bytes_ += bytes.size();
    Block([this, bytes = std::move(bytes)] { status_ = receiver_->Write(bytes); },
          [this] { Next(); });
  }

  void Next() {
    if (!status_.ok()) {
      SaveFailed(status_);
      return;
    }
    if (ended_) {
      Block([this] { status_ = receiver_->Commit(); }, [this] { OnCommitted(); });
      return;
    }
    Gather();
  }

  // Collects up to kStoreBytes first, because waking the worker costs more than copying a chunk.
  void Gather() {
    Read([this](const Status& status) {
      if (!status.ok() && kind_ == SnapshotRequest::kCheckpointFiles) {
        // The next request continues after these bytes.
        Block([this] { receiver_->Write(buffer_).IgnoreError(); },
              [this, status] { SaveFailed(status); });
      } else if (!status.ok()) {
        SaveFailed(status);
      } else if (ended_ || buffer_.size() >= kStoreBytes) {
        Store(std::exchange(buffer_, {}));
      } else {
        Gather();
      }
    });
  }

  void OnCommitted() {
    if (!status_.ok()) {
      SaveFailed(status_);
      return;
    }
    LOG_INFO("received and saved database snapshot", {"local-member-id", LocalId()},
             {"remote-snapshot-sender-id", from_}, {"incoming-snapshot-index", index()},
             {"incoming-snapshot-size-bytes", database_bytes_},
             {"incoming-snapshot-size", HumanBytes(database_bytes_)},
             {"download-took", SystemClock().Now() - begin_});
    switch (Deliver(context(), std::move(message_))) {
      case Delivery::kTaken:
        meter_->Succeeded(SystemClock().Now() - begin_);
        Reply({.status = 204, .headers = shared_->headers});
        return;
      case Delivery::kRefused:
        Refuse(500, "failed to process raft message (not for this member)");
        return;
      case Delivery::kDropped:
        Refuse(500, "failed to process raft message (receiving buffer is full)");
        return;
    }
  }

  void BadEnvelope(const Status& why) {
    LOG_WARN("failed to decode Raft message", {"local-member-id", LocalId()},
             {"remote-snapshot-sender-id", from_}, {"error", why});
    CountBadRequest(exchange_->request().remote_host);
    Refuse(400, StrCat("failed to decode raft message (", why.message(), ")"));
  }
  void SaveFailed(const Status& status) {
    LOG_WARN("failed to save incoming database snapshot", {"local-member-id", LocalId()},
             {"remote-snapshot-sender-id", from_}, {"incoming-snapshot-index", index()},
             {"error", status});
    Refuse(kind_ == SnapshotRequest::kBboltFile ? 500 : CheckpointErrorStatus(status),
           StrCat("failed to save KV snapshot (", status.message(), ")"));
  }
  void Refuse(int status, std::string_view text) {
    if (meter_ != nullptr) {
      meter_->Failed();
    } else {
      CountUnknownSnapshotFailure();
    }
    http::Reply reply = http::TextReply(status, text);
    reply.headers.insert(reply.headers.end(), shared_->headers.begin(), shared_->headers.end());
    Reply(std::move(reply));
  }
  void Reply(http::Reply reply) { exchange_->Respond(std::move(reply)); }

  uint64_t index() const {
    return message_.snapshot == nullptr ? 0 : message_.snapshot->metadata.index.value();
  }

  const std::shared_ptr<Shared> shared_;
  const std::shared_ptr<http::Exchange> exchange_;
  const SnapshotRequest kind_;
  const TimePoint begin_ = SystemClock().Now();
  std::string buffer_;  // Bytes read but not yet consumed.
  raft::Message message_;
  CheckpointOffer offer_;
  std::vector<uint64_t> offsets_;  // How many bytes of each offered file are stored.
  size_t message_bytes_ = 0;
  std::string from_ = "0";
  uint64_t database_bytes_ = 0;
  bool ended_ = false;  // True once the whole body is read.
  Status status_;       // Result of the worker's last task.
  std::unique_ptr<SnapshotMeter> meter_;
  std::unique_ptr<SnapshotReceiver> receiver_;
  WorkerPool* worker_ = nullptr;  // borrowed
};

SnapshotReceivers::SnapshotReceivers(const PeerContext* context,
                                     std::function<bool(MemberId)> is_peer)
    : shared_(std::make_shared<Shared>(context, std::move(is_peer))) {}

SnapshotReceivers::~SnapshotReceivers() { Stop(); }

void SnapshotReceivers::Handle(std::shared_ptr<http::Exchange> exchange, SnapshotRequest kind) {
  std::make_shared<Reception>(shared_, std::move(exchange), kind)->Start();
}

void SnapshotReceivers::Stop() {
  std::vector<std::unique_ptr<WorkerPool>> workers;
  {
    absl::MutexLock lock(&shared_->mutex);
    workers.swap(shared_->workers);
    shared_->idle.clear();
  }
  workers.clear();  // Joins outside the lock, which the remaining tasks may take.
}

void CountUnknownSnapshotFailure() { SnapshotMeter::Failed(kReceive, kUnknownSender); }

}  // namespace kvorum::server::peer
