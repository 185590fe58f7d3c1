#include "server/backup/upload/base_uploader.h"

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "base/serialize.h"
#include "base/strings.h"
#include "proto/backup.pb.h"
#include "server/audit/audit_log.h"
#include "server/backup/catalog/catalog.h"
#include "server/backup/catalog/retention.h"
#include "server/error_text.h"

namespace kvorum::server::backup {
namespace {

constexpr size_t kBaseChunkBytes = 1 << 20;
// Replaying an entry costs about as much as importing this many bytes of a base snapshot.
constexpr uint64_t kBaseBytesPerEntry = 64;
// Hashing takes at most 1 % of the time.
constexpr int kPausePerHashTime = 100;
constexpr uint64_t kDeletionsPerStep = 1000;
constexpr Duration kAbandonedAfter = std::chrono::hours(24);
constexpr int kMaxBackoffChecks = 6;
constexpr int kPollsPerSegment = 10;
// A wrong clock would expire the whole history, so the operator gets time to correct it.
constexpr Duration kMaxClockJump = std::chrono::hours(1);
constexpr Duration kPauseAfterClockJump = std::chrono::hours(24);

Status FromDatabaseError(Error error) {
  if (error == Error::kOk) return absl::OkStatus();
  return absl::UnavailableError(StrCat("reading the database: ", TextOf(error)));
}

}  // namespace

BaseUploader::BaseUploader(const LocalMember& member, const ApplyHistory& history,
                           Progress& progress, std::unique_ptr<Random> random)
    : member_(member),
      target_(*member.target),
      history_(history),
      progress_(progress),
      random_(std::move(random)) {}

TimePoint BaseUploader::Step(TimePoint now) {
  if (stopped_) {
    transfer_.reset();
    return TimePoint::max();
  }
  DetectClockJump();
  const Schedule& schedule = target_.schedule;
  if (AwaitsSegments(now)) return now + schedule.segment_interval / kPollsPerSegment;
  const StatusOr<bool> more = Work(now);
  if (!more.ok() || !*more) progress_.Report(Progress::Activity::kBases, more.status());
  if (!more.ok()) {
    transfer_.reset();
    backoff_ = std::min(2 * backoff_ + schedule.segment_interval,
                        kMaxBackoffChecks * schedule.check_interval);
    return member_.clock->Now() + backoff_;
  }
  if (*more) return AfterPause(*member_.clock, now);
  backoff_ = Duration::zero();
  // Nothing is restorable without a base snapshot, so one must follow a new timeline promptly.
  const bool urgent = progress_.timeline().NeedsBase();
  return now + schedule.segment_interval / (urgent ? kPollsPerSegment : 1);
}

StatusOr<bool> BaseUploader::Work(TimePoint now) {
  if (transfer_) {
    RETURN_IF_ERROR(ContinueTransfer(now));
    return true;
  }
  const TimelineState timeline = progress_.timeline();
  if (!progress_.uploading() || timeline.name.empty()) {
    next_audit_ = TimePoint::min();
    base_wanted_ = false;
    return false;
  }
  // Deletions come first after a failure, because the target may be full.
  const bool failed = backoff_ > Duration::zero();
  // A new uploader first compares its key with that of its predecessor's base snapshot.
  const bool audit_first = next_audit_ == TimePoint::min() && !timeline.NeedsBase();
  // A base snapshot that takes longer than the interval is always due, so it waits for deletions.
  const bool urgent = base_wanted_ || timeline.NeedsBase();
  if (BaseIsDue(timeline) && !audit_first && !(deletion_wanted_ && (failed || !urgent))) {
    deletion_wanted_ = true;
    transfer_ = {.timeline = timeline.name, .database = member_.export_database()};
    transfer_->name.time = TimestampNow(*member_.clock);
  } else if (now >= next_audit_) {
    // A check that keeps failing must not hold up the other work.
    next_audit_ = now + 2 * kMaxBackoffChecks * target_.schedule.check_interval;
    RETURN_IF_ERROR(CheckChain(timeline));
    next_audit_ = now + target_.schedule.audit_interval;
    deletion_wanted_ = true;
  } else if (!failed && (hash_wanted_ || (now >= next_hash_ && member_.revision() != hashed_))) {
    RETURN_IF_ERROR(RecordHash(timeline.name));
  } else if (std::exchange(deletion_wanted_, false)) {
    ASSIGN_OR_RETURN(deletion_wanted_, DeleteExpired());
  } else {
    return false;
  }
  return true;
}

bool BaseUploader::BaseIsDue(const TimelineState& timeline) const {
  if (history_.applied() < timeline.end()) return false;  // It could not close a gap.
  if (base_wanted_ || timeline.NeedsBase()) return true;
  const Index last = history_.last_write();
  if (last <= timeline.base->index) return false;
  const Schedule& schedule = target_.schedule;
  // The age is negative if a clock was ahead when the last base snapshot was taken.
  const auto age = TimestampNow(*member_.clock) - timeline.base->time;
  if (std::chrono::abs(age) >= schedule.base_interval) return true;
  const uint64_t entries = last - timeline.base->index;
  return entries >= schedule.base_entries &&
         entries >= static_cast<uint64_t>(member_.database_bytes()) / kBaseBytesPerEntry;
}

// A base snapshot beyond the last segment would look as if segments were lost. The wait is bounded,
// because a backlog must not prevent base snapshots.
bool BaseUploader::AwaitsSegments(TimePoint now) const {
  if (!transfer_ || !transfer_->planned_at || transfer_->writer != nullptr) return false;
  const TimelineState timeline = progress_.timeline();
  return progress_.uploading() && timeline.base && timeline.end() < transfer_->name.index &&
         now < *transfer_->planned_at + target_.schedule.check_interval;
}

Status BaseUploader::ContinueTransfer(TimePoint now) {
  auto& [timeline, name, database, planned_at, writer] = *transfer_;
  if (!planned_at) {
    bool planned = false;
    RETURN_IF_ERROR(FromDatabaseError(database->Plan(&planned)));
    if (!planned) return absl::OkStatus();
    planned_at = now;
    name.index = database->index();
    name.revision = database->revision();
    name.upload = NewUploadId();
    progress_.SetBaseInProgress(name.index);
    return absl::OkStatus();
  }
  if (writer == nullptr) {
    const TimelineState current = progress_.timeline();
    if (!progress_.uploading() || current.name != timeline || name.index < current.last_missing) {
      transfer_.reset();
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(writer, EnvelopeWriter::Create(*target_.store, target_.keys,
                                                    name.Path(timeline), database->bytes()));
  }
  std::string chunk;
  RETURN_IF_ERROR(FromDatabaseError(database->Read(kBaseChunkBytes, &chunk)));
  if (!chunk.empty()) return writer->Append(chunk);
  ASSIGN_OR_RETURN(const uint64_t bytes, writer->Commit());
  LOG_INFO("uploaded a base snapshot", {"timeline", timeline}, {"index", name.index.value()},
           {"revision", name.revision.value()}, {"size-bytes", bytes});
  if (member_.audit_log != nullptr) member_.audit_log->RecordBackup(nullptr, name.revision);
  progress_.CountUpload(bytes);
  progress_.Learn({.name = timeline, .base = name});
  transfer_.reset();
  base_wanted_ = false;
  hash_wanted_ = true;
  backoff_ = Duration::zero();
  return absl::OkStatus();
}

Status BaseUploader::RecordHash(const std::string& timeline) {
  const TimePoint began = member_.clock->Now();
  etcdserverpb::HashKVResponse hash;
  const Error error = member_.hash(&hash);
  const TimePoint ended = member_.clock->Now();
  next_hash_ =
      ended + std::max(target_.schedule.checkpoint_interval, kPausePerHashTime * (ended - began));
  hash_wanted_ = false;
  RETURN_IF_ERROR(FromDatabaseError(error));
  backuppb::Checkpoint checkpoint;
  checkpoint.set_revision(hash.hash_revision());
  checkpoint.set_compact_revision(hash.compact_revision());
  checkpoint.set_hash(hash.hash());
  const CheckpointName name{.revision = Revision(hash.hash_revision()),
                            .time = TimestampNow(*member_.clock),
                            .upload = NewUploadId()};
  ASSIGN_OR_RETURN(
      const uint64_t bytes,
      WriteObject(*target_.store, target_.keys, name.Path(timeline), SerializeBounded(checkpoint)));
  progress_.CountUpload(bytes);
  hashed_ = name.revision;
  return absl::OkStatus();
}

Status BaseUploader::CheckChain(const TimelineState& timeline) {
  ASSIGN_OR_RETURN(const auto bases, ListBases(*target_.store, timeline.name));
  if (bases.empty()) {
    base_wanted_ = true;
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const Chain chain, FollowChain(*target_.store, timeline.name, bases.back()));
  if (chain.last < timeline.last() && !timeline.NeedsBase()) {
    LOG_WARN("a segment is missing from the backup; taking a new base snapshot",
             {"timeline", timeline.name}, {"first-index", chain.last.value() + 1});
    progress_.CountGap();
    progress_.Learn({.name = timeline.name, .last_missing = timeline.last()});
    base_wanted_ = true;  // The missing object may be the newest base snapshot itself.
  }
  ASSIGN_OR_RETURN(const auto hashes, ListCheckpoints(*target_.store, timeline.name));
  if (!hashes.empty()) hashed_ = hashes.back().revision;
  const StatusOr<bool> current =
      UsesCurrentKey(*target_.store, target_.keys, bases.back().Path(timeline.name));
  if (!current.ok() && !absl::IsDataLoss(current.status())) return current.status();
  if (current.value_or(false)) return absl::OkStatus();
  base_wanted_ = true;
  if (!current.ok()) {
    LOG_WARN("the newest base snapshot is damaged; taking a new one", {"error", current.status()});
  } else if (target_.keys.keys.empty()) {
    LOG_WARN(
        "the backup was encrypted, but this member has no --backup-key-file and uploads "
        "unencrypted objects",
        {"timeline", timeline.name});
  } else {
    LOG_WARN("the newest base snapshot does not use this member's first key; taking a new one",
             {"timeline", timeline.name}, {"key-id", target_.keys.keys.front().id});
  }
  return absl::OkStatus();
}

void BaseUploader::DetectClockJump() {
  const TimePoint now = member_.clock->Now();
  const Duration offset = member_.clock->WallNow().time_since_epoch() - now.time_since_epoch();
  const Duration jump = offset - std::exchange(wall_offset_, offset).value_or(offset);
  if (jump <= kMaxClockJump) return;
  LOG_WARN("the system clock jumped forward; this member deletes no backup objects for 24 hours",
           {"jump-seconds", jump / std::chrono::seconds(1)});
  no_deletions_until_ = now + kPauseAfterClockJump;
}

StatusOr<bool> BaseUploader::DeleteExpired() {
  if (member_.clock->Now() < no_deletions_until_) return false;
  const Duration retention = target_.schedule.retention;
  if (retention > Duration::zero()) {
    const Timestamp cutoff =
        TimestampNow(*member_.clock) - std::chrono::ceil<std::chrono::milliseconds>(retention);
    ASSIGN_OR_RETURN(const auto timelines, ListTimelines(*target_.store));
    for (const std::string& timeline : timelines) {
      ASSIGN_OR_RETURN(const uint64_t deleted,
                       ApplyRetention(*target_.store, timeline, cutoff, kDeletionsPerStep));
      if (deleted == kDeletionsPerStep) return true;
    }
  }
  RETURN_IF_ERROR(
      target_.store->DeleteAbandonedUploads(member_.clock->WallNow() - kAbandonedAfter));
  return false;
}

}  // namespace kvorum::server::backup
