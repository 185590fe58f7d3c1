#include "server/peer/snapshots/snapshot_sender.h"

#include <string>
#include <utility>

#include "base/go/human_bytes.h"
#include "base/log/log.h"
#include "base/metrics/metrics.h"
#include "base/start_thread.h"
#include "base/strings.h"
#include "server/peer/codec/codec.h"
#include "server/peer/snapshots/checkpoint_upload.h"

namespace kvorum::server::peer {
namespace {

constexpr char kBboltSnapshotPath[] = "/raft/snapshot";

metrics::Counter& SnapshotsSentAs(const char* format) {
  return metrics::Default().AddCounter("kvorum_snapshots_sent_total",
                                       "The number of snapshots that other members have accepted.",
                                       {{"format", format}});
}
metrics::Counter& bbolt_snapshots_sent = SnapshotsSentAs("bbolt");
metrics::Counter& checkpoints_sent = SnapshotsSentAs("checkpoint");

Status PostBboltFile(const PeerContext& context, HttpUpload& channel, const raft::Message& message,
                     SnapshotSource& source, uint64_t left_bytes) {
  const auto next_chunk = [&](size_t max_bytes) -> StatusOr<std::string> {
    ASSIGN_OR_RETURN(std::string chunk, source.Read(max_bytes));
    if (chunk.size() > left_bytes || (chunk.empty() && left_bytes > 0)) {
      return absl::DataLossError("the size of the database differs from the announced size");
    }
    left_bytes -= chunk.size();
    return chunk;
  };
  std::string envelope;
  AppendMessage(&envelope, message);
  ASSIGN_OR_RETURN(const http::Reply reply, channel.Post(kBboltSnapshotPath, envelope, next_chunk));
  return CheckPostReply(context, message.to, channel.url().text + kBboltSnapshotPath, reply);
}

void NoteFailedUpload(const PeerContext& context, const SnapshotSenders::Recipient& to,
                      const Url& url, const Status& error) {
  to.picker->Unreachable(url);
  to.status->Deactivate("post", "sendMsgSnap", ToStd(error.message()));
  to.status->metrics().SendFailed();
  context.handler->OnUnreachable(to.id);
}

void SendBboltFile(const PeerContext& context, const SnapshotSenders::Recipient& to,
                   HttpUpload& channel, const raft::Message& message, SnapshotSource& source) {
  const TimePoint begin = SystemClock().Now();
  const uint64_t index = message.snapshot->metadata.index.value();
  const std::string id = HexId(to.id);
  SnapshotMeter meter(SnapshotMeter::Direction::kSend, id);
  const StatusOr<uint64_t> size = source.Open();
  const uint64_t bytes = size.value_or(0);
  LOG_INFO("sending database snapshot", {"snapshot-index", index}, {"remote-peer-id", id},
           {"bytes", bytes}, {"size", HumanBytes(bytes)});
  const Status status =
      size.ok() ? PostBboltFile(context, channel, message, source, bytes) : size.status();
  if (status.ok()) {
    to.status->Activate();
    context.handler->OnSnapshotSent(to.id, true);
    LOG_INFO("sent database snapshot", {"snapshot-index", index}, {"remote-peer-id", id},
             {"bytes", bytes}, {"size", HumanBytes(bytes)});
    to.status->metrics().sent_bytes().Add(bytes);
    bbolt_snapshots_sent.Add();
    meter.Succeeded(SystemClock().Now() - begin);
    return;
  }
  LOG_WARN("failed to send database snapshot", {"snapshot-index", index}, {"remote-peer-id", id},
           {"bytes", bytes}, {"size", HumanBytes(bytes)}, {"error", status});
  meter.Failed();
  NoteFailedUpload(context, to, channel.url(), status);
  context.handler->OnSnapshotSent(to.id, false);
}

CheckpointResult SendCheckpointFiles(const PeerContext& context,
                                     const SnapshotSenders::Recipient& to, HttpUpload& channel,
                                     CheckpointSource& source) {
  using Kind = CheckpointResult::Kind;
  const TimePoint begin = SystemClock().Now();
  const StatusOr<bool> accepts = AcceptsCheckpoints(channel);
  if (accepts.ok() && !*accepts) return {.kind = Kind::kUnsupported};
  const std::string id = HexId(to.id);
  SnapshotMeter meter(SnapshotMeter::Direction::kSend, id);
  CheckpointResult result = accepts.ok() ? UploadCheckpoint(channel, source)
                                         : CheckpointResult{.error = accepts.status()};
  to.status->metrics().sent_bytes().Add(result.sent_bytes);
  if (result.kind == Kind::kSent) {
    to.status->Activate();
    LOG_INFO("sent database snapshot", {"remote-peer-id", id}, {"bytes", result.sent_bytes},
             {"size", HumanBytes(result.sent_bytes)}, {"format", "checkpoint"});
    checkpoints_sent.Add();
    meter.Succeeded(SystemClock().Now() - begin);
    return result;
  }
  LOG_WARN("failed to send database snapshot", {"remote-peer-id", id},
           {"bytes", result.total_bytes}, {"size", HumanBytes(result.total_bytes)},
           {"format", "checkpoint"}, {"error", result.error});
  meter.Failed();
  // The other outcomes show that the link works.
  if (result.kind == Kind::kFailed) NoteFailedUpload(context, to, channel.url(), result.error);
  return result;
}

}  // namespace

SnapshotSenders::~SnapshotSenders() { Stop(); }

bool SnapshotSenders::StartBbolt(const Recipient& to, raft::Message message,
                                 std::unique_ptr<SnapshotSource> source) {
  return Start(
      to, [this, to, message = std::move(message), shared = std::shared_ptr(std::move(source))](
              HttpUpload& channel) { SendBboltFile(*context_, to, channel, message, *shared); });
}

bool SnapshotSenders::StartCheckpoint(const Recipient& to, std::unique_ptr<CheckpointSource> source,
                                      CheckpointDone done) {
  return Start(to, [this, to, done = std::move(done),
                    shared = std::shared_ptr(std::move(source))](HttpUpload& channel) mutable {
    const CheckpointResult result = SendCheckpointFiles(*context_, to, channel, *shared);
    shared.reset();
    done(result);
  });
}

bool SnapshotSenders::Start(const Recipient& to, std::function<void(HttpUpload&)> upload) {
  absl::MutexLock lock(&mutex_);
  JoinFinished();
  if (stopped_ || tasks_.size() >= kMaxOutgoingSnapshots) return false;
  Task& task = tasks_.emplace_back();
  task.to = to.id;
  task.channel = std::make_unique<HttpUpload>(context_, &rate_, to.id, to.picker);
  auto thread = StartThread("peer-snap-send", [&task, upload = std::move(upload)]() mutable {
    upload(*task.channel);
    upload = nullptr;  // Releasing the source may delete files, which a join must not wait for.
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
    if (task.to == peer) task.channel->Cancel();
  }
}

void SnapshotSenders::Stop() {
  std::list<Task> tasks;
  {
    absl::MutexLock lock(&mutex_);
    stopped_ = true;
    tasks.swap(tasks_);
  }
  for (Task& task : tasks) task.channel->Cancel();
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
