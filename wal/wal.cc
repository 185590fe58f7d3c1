#include "wal/wal.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/failpoint/failpoint.h"
#include "base/files/missing_space.h"
#include "base/log/log.h"
#include "base/random.h"
#include "wal/encoder.h"
#include "wal/file_pipeline.h"
#include "wal/segment.h"
#include "wal/sync_mark.h"

namespace kvorum::wal {
namespace {

constexpr Duration kSlowSync = std::chrono::seconds(1);

// How many zeros are written at a time. Among sizes from 64 KiB to 4 MiB, this gave the lowest sync
// latency, including tail latency.
constexpr uint64_t kZerosBytes = 1 << 20;
// Larger syncs skip the zeros, because writing every block twice would cost more than it saves.
constexpr uint64_t kSmallSyncBytes = kZerosBytes / 16;

}  // namespace

Wal::Wal(Env& env, std::string dir, const Options& options)
    : env_(env),
      dir_(std::move(dir)),
      options_(options),
      pipeline_(std::make_unique<FilePipeline>(env, dir_, options.segment_bytes)),
      writer_(options.clock, [this](Duration took, uint64_t bytes) { OnWritten(took, bytes); }) {}

Wal::~Wal() = default;

template <typename Operation>
Status Wal::Guarded(Operation operation) {
  if (failure_.ok()) failure_ = operation();
  return failure_;
}

Status Wal::Append(const HardState& state, std::span<const LogEntry> entries) {
  return Guarded([&] { return AppendRecords(state, entries); });
}

Status Wal::AppendRecords(const HardState& state, std::span<const LogEntry> entries) {
  if (entries.empty() && state.empty()) return absl::OkStatus();
  must_sync_ |= !entries.empty();
  RETURN_IF_ERROR(AddSyncMarkIfDue());
  for (const LogEntry& entry : entries) {
    // A gap would make the log unreadable.
    CHECK_LE(entry.index, last_index_ + 1);
    CHECK(&entry == &entries.front() || entry.index == last_index_ + 1);
    RETURN_IF_ERROR(Add(encoder_->EntryFrame(entry)));
    last_index_ = entry.index;
  }
  if (!state.empty()) {
    must_sync_ |= state.term != state_.term || state.vote != state_.vote;
    RETURN_IF_ERROR(Add(encoder_->StateFrame(state)));
    state_ = state;
  }
  return tail_bytes() < options_.segment_bytes ? absl::OkStatus() : Cut();
}

Status Wal::Write() {
  return Guarded([&] { return writer_.Write(); });
}

Status Wal::Sync() {
  return Guarded([&] { return dirty_ ? SyncTail() : absl::OkStatus(); });
}

Status Wal::Save(const HardState& state, std::span<const LogEntry> entries) {
  RETURN_IF_ERROR(Append(state, entries));
  return must_sync_ ? Sync() : Write();
}

Status Wal::SaveSnapshot(const WalSnapshot& snapshot) {
  if (snapshot.index > Index(0) && !snapshot.conf_state) {
    return absl::InvalidArgumentError("Saved (not-initial) snapshot is missing ConfState: index:" +
                                      std::to_string(snapshot.index.value()) +
                                      " term:" + std::to_string(snapshot.term.value()));
  }
  return Guarded([&]() -> Status {
    RETURN_IF_ERROR(AddSyncMarkIfDue());
    RETURN_IF_ERROR(Add(encoder_->SnapshotFrame(snapshot)));
    last_index_ = std::max(last_index_, snapshot.index);
    return SyncTail();
  });
}

Status Wal::Add(std::span<const std::string_view> frame) {
  dirty_ = true;
  appended_ = true;
  return writer_.Add(frame);
}

Status Wal::AddSegmentHeader() {
  if (options_.sync_marks) {
    sync_key_ = ReadLittleEndian64(SecretBytes(sizeof(uint64_t)));
    RETURN_IF_ERROR(Add(encoder_->SyncMarkFrame(SyncMarkValue(*sync_key_, 0))));
  } else {
    RETURN_IF_ERROR(Add(encoder_->CrcFrame()));
  }
  return Add(encoder_->MetadataFrame(metadata_));
}

Status Wal::AddSyncMarkIfDue() {
  if (!sync_key_ || dirty_) return absl::OkStatus();
  return Add(encoder_->SyncMarkFrame(SyncMarkValue(*sync_key_, tail_bytes())));
}

// Marks the last batch as synced, since no later write will. The mark is optional, so a full disk
// is not an error.
Status Wal::WriteFinalSyncMark() {
  if (!sync_key_ || !appended_ || !Reserve(kMaxSyncMarkFrameBytes).ok()) return absl::OkStatus();
  return Guarded([&]() -> Status {
    RETURN_IF_ERROR(AddSyncMarkIfDue());
    return SyncTail();
  });
}

Status Wal::EnableSyncMarks() {
  if (sync_key_ || !options_.sync_marks) return failure_;
  const Status prepared = PrepareNext();
  if (absl::IsResourceExhausted(prepared)) return failure_;
  RETURN_IF_ERROR(prepared);
  return Guarded([&] { return Cut(); });
}

void Wal::OnWritten(Duration took, uint64_t bytes) {
  if (must_sync_) writing_for_sync_ += took;
  if (options_.on_write) options_.on_write(took, bytes);
}

Status Wal::SyncTail() {
  FAILPOINT(walBeforeSync);
  must_sync_ = true;
  RETURN_IF_ERROR(writer_.Write());
  const TimePoint start = options_.clock->Now();
  RETURN_IF_ERROR(tail().SyncData());
  const Duration took = std::exchange(writing_for_sync_, {}) + (options_.clock->Now() - start);
  if (took > kSlowSync) {
    LOG_WARN("slow fdatasync", {"took", took}, {"expected-duration", kSlowSync});
  }
  if (options_.on_fsync) options_.on_fsync(took);
  dirty_ = false;
  must_sync_ = false;
  last_sync_bytes_ = tail_bytes() - synced_end_;
  synced_end_ = tail_bytes();
  FAILPOINT(walAfterSync);
  return absl::OkStatus();
}

// A crash at any point leaves either a complete last segment without a successor, which the next
// Open() continues, or a complete successor.
Status Wal::Cut() {
  RETURN_IF_ERROR(writer_.Write());
  RETURN_IF_ERROR(RetryWhileFull(wait_for_space_, [&] { return tail().Truncate(tail_bytes()); }));
  RETURN_IF_ERROR(SyncTail());
  return StartNextSegment();
}

Status Wal::StartNextSegment() {
  const SegmentName name{.seq = segments_.back().name.seq + 1, .first_index = last_index_ + 1};
  RETURN_IF_ERROR(RetryWhileFull(wait_for_space_, [&] { return pipeline_->Prepare(); }));
  ASSIGN_OR_RETURN(FilePipeline::Prepared next, pipeline_->Take());
  segments_.push_back({.name = name, .file = std::move(next.file)});
  RETURN_IF_ERROR(writer_.Begin(&tail(), 0));
  reserved_bytes_ = 0;
  zeros_end_ = 0;
  synced_end_ = 0;

  RETURN_IF_ERROR(AddSegmentHeader());
  if (!state_.empty()) RETURN_IF_ERROR(Add(encoder_->StateFrame(state_)));
  // Syncs before renaming, so that every named segment has a complete header.
  RETURN_IF_ERROR(SyncTail());
  const std::string path = JoinPath(dir_, name.ToString());
  RETURN_IF_ERROR(RetryWhileFull(wait_for_space_, [&] { return env_.Rename(next.path, path); }));
  RETURN_IF_ERROR(env_.SyncDir(dir_));
  LOG_INFO("created a new WAL segment", {"path", path});
  return absl::OkStatus();
}

Status Wal::ReleaseLockTo(Index index) {
  // Keeps the segment before the first one that starts at or after `index`, because it may still
  // hold later entries.
  const auto later = std::find_if(segments_.begin(), segments_.end(),
                                  [&](const Segment& s) { return s.name.first_index >= index; });
  if (later == segments_.begin()) return absl::OkStatus();
  for (auto it = segments_.begin(); it != later - 1; ++it) RETURN_IF_ERROR(it->file->Close());
  segments_.erase(segments_.begin(), later - 1);
  return absl::OkStatus();
}

Status Wal::PrepareNext() {
  if (!failure_.ok()) return failure_;
  return pipeline_->Prepare();
}

Status Wal::DiscardNext() { return failure_.ok() ? pipeline_->Discard() : failure_; }

bool Wal::has_next() const { return pipeline_->prepared(); }

Reservation Wal::reservation() const { return pipeline_->reservation(); }

void Wal::SetWaitForSpace(WaitForSpace wait) {
  writer_.set_wait_for_space(wait);
  wait_for_space_ = std::move(wait);
}

Status Wal::WriteZerosAhead() {
  const uint64_t begin = std::max(tail_bytes(), zeros_end_);
  const uint64_t end = std::min(UpToBlock(tail_bytes() + kZerosBytes), reserved_bytes_);
  if (begin >= end || begin > tail_bytes() + kSmallSyncBytes ||
      last_sync_bytes_ > kSmallSyncBytes) {
    return failure_;
  }
  return Guarded([&]() -> Status {
    zeros_end_ = end;
    if (!tail().ReservedBlocksSyncSlowly()) return absl::OkStatus();
    const Status written = writer_.WriteZeros(begin, end);
    // A file system without preallocation may be full here. The zeros are optional.
    return absl::IsResourceExhausted(written) ? absl::OkStatus() : written;
  });
}

Status Wal::Reserve(uint64_t bytes) {
  if (!failure_.ok()) return failure_;
  const uint64_t end = UpToBlock(tail_bytes() + bytes);
  if (end > reserved_bytes_) {
    ASSIGN_OR_RETURN(reserved_bytes_, tail().Size());
    if (end > reserved_bytes_) {
      RETURN_IF_ERROR(WithMissingSpace(tail().Preallocate(end), env_, dir_, end - reserved_bytes_));
    }
    reserved_bytes_ = std::max(reserved_bytes_, end);
  }
  if (tail_bytes() + bytes < options_.segment_bytes) return absl::OkStatus();
  return WithMissingSpace(pipeline_->Prepare(), env_, dir_, options_.segment_bytes);
}

Status Wal::Close() {
  Status status = Sync();
  if (status.ok()) status = WriteFinalSyncMark();
  // On a copy-on-write file system even a removal can fail for lack of space. Open() retries it.
  if (const Status removed = pipeline_->Discard(); !absl::IsResourceExhausted(removed)) {
    status.Update(removed);
  }
  for (Segment& segment : segments_) status.Update(segment.file->Close());
  segments_.clear();
  if (failure_.ok()) failure_ = absl::FailedPreconditionError("wal: already closed");
  return status;
}

std::vector<std::string> Wal::locked_segments() const {
  std::vector<std::string> names;
  for (const Segment& segment : segments_) names.push_back(segment.name.ToString());
  return names;
}

File& Wal::tail() { return *segments_.back().file; }

}  // namespace kvorum::wal
