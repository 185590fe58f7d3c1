#include "server/peer/snapshots/checkpoint_upload.h"

#include <absl/strings/str_split.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/go/human_bytes.h"
#include "base/log/log.h"
#include "base/metrics/metrics.h"
#include "base/strings.h"
#include "server/peer/codec/checkpoint_codec.h"

namespace kvorum::server::peer {
namespace {

// The pause doubles with each fruitless attempt.
constexpr Duration kFirstResumePause = std::chrono::milliseconds(100);
constexpr int kFirstServerErrorStatus = 500;
constexpr size_t kMaxRefusalTextBytes = 512;

metrics::Counter& resumed_transfers = metrics::Default().AddCounter(
    "kvorum_snapshot_resumes_total",
    "The number of times that a snapshot transfer continued from a part that the recipient had.");

Status RefusalOf(const http::Reply& reply) {
  const std::string_view text = std::string_view(reply.body).substr(0, kMaxRefusalTextBytes);
  return absl::UnavailableError(
      StrCat("http status ", reply.status, ": ", text.substr(0, text.find('\n'))));
}

class CheckpointUpload {
 public:
  CheckpointUpload(UploadChannel& channel, CheckpointSource& source)
      : channel_(channel), source_(source) {}

  CheckpointResult Run() {
    result_.kind = Open() ? SendWithResumption() : SourceFailed();
    return result_;
  }

 private:
  using Kind = CheckpointResult::Kind;
  // The end of an attempt, or nullopt if it should be repeated.
  using Outcome = std::optional<Kind>;

  bool Open() {
    StatusOr<CheckpointOffer> offer = source_.Open();
    source_error_ = offer.status();
    if (!offer.ok()) return false;
    offer_ = *std::move(offer);
    for (const CheckpointOffer::File& file : offer_.files) result_.total_bytes += file.bytes;
    LOG_INFO("sending database snapshot",
             {"snapshot-index", offer_.message.snapshot->metadata.index.value()},
             {"remote-peer-id", HexId(offer_.message.to)}, {"bytes", result_.total_bytes},
             {"size", HumanBytes(result_.total_bytes)}, {"format", "checkpoint"});
    return true;
  }

  Kind SendWithResumption() {
    for (;;) {
      if (const Outcome outcome = Attempt()) return *outcome;
      const Duration pause = kFirstResumePause * (1 << fruitless_);
      if (++fruitless_ == kMaxFruitlessAttempts || !channel_.Pause(pause)) break;
      LOG_INFO("retrying an interrupted snapshot transfer",
               {"remote-peer-id", HexId(offer_.message.to)}, {"error", result_.error});
    }
    return result_.sent_bytes > 0 ? Kind::kInterrupted : Kind::kFailed;
  }

  Outcome Attempt() {
    const StatusOr<http::Reply> offsets = channel_.Post(kCheckpointOfferPath, EncodeOffer(offer_),
                                                        [](size_t) { return std::string(); });
    if (!offsets.ok() || offsets->status != http::kOk) return Failed(offsets);
    result_.error = DecodeOffsets(offsets->body, &offer_);
    if (!result_.error.ok()) return Kind::kRejected;
    NoteOffsets();
    file_ = 0;
    position_ = offer_.files[0].offset;
    const StatusOr<http::Reply> reply =
        channel_.Post(kCheckpointFilesPath, EncodeOffer(offer_),
                      [this](size_t max_bytes) { return NextChunk(max_bytes); });
    if (!source_error_.ok()) return SourceFailed();
    if (!reply.ok() || reply->status != http::kNoContent) return Failed(reply);
    return Kind::kSent;
  }

  void NoteOffsets() {
    uint64_t held = 0;
    for (const CheckpointOffer::File& file : offer_.files) held += file.offset;
    if (held > 0) {
      resumed_transfers.Add();
      LOG_INFO("resuming a snapshot transfer", {"remote-peer-id", HexId(offer_.message.to)},
               {"received-bytes", held}, {"bytes", result_.total_bytes});
    }
    if (held > most_held_) fruitless_ = 0;
    most_held_ = std::max(held, most_held_);
  }

  StatusOr<std::string> NextChunk(size_t max_bytes) {
    while (position_ == offer_.files[file_].bytes) {
      if (file_ + 1 == offer_.files.size()) return std::string();
      position_ = offer_.files[++file_].offset;
    }
    StatusOr<std::string> chunk = source_.Read(file_, position_, max_bytes);
    source_error_ = chunk.status();
    if (chunk.ok()) {
      position_ += chunk->size();
      result_.sent_bytes += chunk->size();
    }
    return chunk;
  }

  Kind SourceFailed() {
    result_.error = source_error_;
    return absl::IsAborted(source_error_) ? Kind::kInterrupted : Kind::kUnreadable;
  }

  Outcome Failed(const StatusOr<http::Reply>& reply) {
    result_.error = reply.ok() ? RefusalOf(*reply) : reply.status();
    if (!reply.ok()) {
      const bool broken =
          absl::IsUnavailable(reply.status()) || absl::IsDeadlineExceeded(reply.status());
      return broken ? std::nullopt : Outcome(Kind::kFailed);
    }
    if (reply->status == kHttpInsufficientStorage) return Kind::kNoSpace;
    if (reply->status == http::kConflict || reply->status >= kFirstServerErrorStatus) {
      return std::nullopt;
    }
    return Kind::kRejected;
  }

  UploadChannel& channel_;
  CheckpointSource& source_;
  CheckpointOffer offer_;
  CheckpointResult result_;
  Status source_error_;
  size_t file_ = 0;         // The file that is being sent.
  uint64_t position_ = 0;   // Its next byte.
  uint64_t most_held_ = 0;  // The most bytes that the recipient has reported.
  int fruitless_ = 0;
};

}  // namespace

StatusOr<bool> AcceptsCheckpoints(UploadChannel& channel) {
  ASSIGN_OR_RETURN(const http::Reply reply, channel.Get(kCheckpointFormatsPath));
  // A proxy responds in this way for a recipient that it cannot reach.
  if (reply.status >= kFirstServerErrorStatus) return RefusalOf(reply);
  if (reply.status != http::kOk) return false;
  for (const absl::string_view format : absl::StrSplit(reply.body, '\n')) {
    if (ToStd(format) == kCheckpointFormat) return true;
  }
  return false;
}

CheckpointResult UploadCheckpoint(UploadChannel& channel, CheckpointSource& source) {
  return CheckpointUpload(channel, source).Run();
}

}  // namespace kvorum::server::peer
