#include "features/backup/upload/base_uploader.h"

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "features/backup/catalog/catalog.h"

namespace kvorum::backup {
namespace {

constexpr size_t kBaseChunkBytes = 1 << 20;
// Replaying an entry costs about as much as importing this many bytes of a base snapshot.
constexpr uint64_t kBaseBytesPerEntry = 64;
constexpr int kPollsPerSegment = 10;

int64_t DayNumberOf(Timestamp time) { return time.time_since_epoch() / std::chrono::days(1); }

}  // namespace

BaseUploader::BaseUploader(const LocalMember& member, const ApplyHistory& history,
                           Progress& progress, const Timekeeper& timekeeper,
                           std::unique_ptr<Random> random)
    : member_(member),
      target_(*member.target),
      history_(history),
      progress_(progress),
      random_(std::move(random)),
      log_(member, history),
      housekeeper_(member, history, progress, timekeeper, *random_) {}

TimePoint BaseUploader::Step(TimePoint now) {
  if (stopped_) {
    transfer_.reset();
    return TimePoint::max();
  }
  const Schedule& schedule = target_.schedule;
  if (AwaitsSegments(now)) return now + schedule.segment_interval / kPollsPerSegment;
  const StatusOr<bool> more = Work(now);
  if (!more.ok() || !*more) progress_.Report(Progress::Activity::kBases, more.status());
  if (!more.ok()) {
    transfer_.reset();
    return member_.clock->Now() + backoff_.Next(UploaderBackoff(schedule));
  }
  if (*more) return server::AfterPause(*member_.clock, now);
  backoff_.Reset();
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
    housekeeper_.Reset();
    return false;
  }
  // Deletions come first after a failure, because the target may be full.
  const bool failed = backoff_.active();
  // A new uploader first compares its key with that of its predecessor's base snapshot.
  const bool audit_first = !housekeeper_.has_audited() && !timeline.NeedsBase();
  // A base snapshot that takes longer than the interval is always due, so it waits for deletions.
  const bool urgent = housekeeper_.base_wanted() || timeline.NeedsBase();
  if (audit_first || (housekeeper_.DeletionIsDue(now) && (failed || !urgent))) {
    return housekeeper_.Work(now, timeline);
  }
  const bool base_due = BaseIsDue(now, timeline);
  if (!base_due && housekeeper_.Work(now, timeline)) return true;
  // A restore point precedes a routine base snapshot, unless it may be the cause of a failure.
  std::optional<Timestamp> expiry;
  if (!urgent && !(failed && base_due)) {
    ASSIGN_OR_RETURN(expiry, DuePoint(timeline.name));
  }
  if (!base_due && !expiry) return false;
  housekeeper_.OnBaseStarted();
  transfer_ = {.timeline = timeline.name,
               .name = {.expiry = expiry},
               .key_id = target_.keys.Get().FirstId(),
               .database = member_.export_database()};
  // After a step back of the clock, the base snapshot must not be dated before its own entries. A
  // restore point has the time of this member's clock, by which it is due.
  const Timestamp time = TimestampNow(*member_.clock);
  transfer_->name.time = expiry ? time
                                : std::max({time, history_.LatestTime(),
                                            timeline.tip ? timeline.tip->time : Timestamp()});
  return true;
}

StatusOr<std::optional<Timestamp>> BaseUploader::DuePoint(const std::string& timeline) {
  const Timestamp now = TimestampNow(*member_.clock);
  const std::pair today(timeline, DayNumberOf(now));
  if (!target_.restore_points.enabled() || points_complete_ == today) return std::nullopt;
  ASSIGN_OR_RETURN(const auto points, ListRestorePoints(*target_.store, timeline));
  const std::optional<Timestamp> expiry = target_.restore_points.DueExpiry(points, now);
  if (!expiry) points_complete_ = today;
  // A member that is cut off or removed must not store its stale state under today's date.
  return expiry && member_.catch_up() == server::Error::kOk ? expiry : std::nullopt;
}

bool BaseUploader::BaseIsDue(TimePoint now, const TimelineState& timeline) const {
  if (history_.applied() < timeline.end()) return false;  // It could not close a gap.
  if (housekeeper_.base_wanted() || timeline.NeedsBase()) return true;
  const Index last = history_.last_write();
  if (last <= timeline.base->index) return false;
  const Schedule& schedule = target_.schedule;
  // The age is negative if a clock was ahead, and then stays so for the next base snapshot too.
  const auto age = TimestampNow(*member_.clock) - timeline.base->time;
  if (age >= schedule.base_interval) return true;
  if (uploaded_at_ ? age.count() < 0 && now - *uploaded_at_ >= schedule.base_interval
                   : -age >= schedule.base_interval) {
    return true;
  }
  const uint64_t entries = last - timeline.base->index;
  return entries >= schedule.base_entries &&
         entries >= static_cast<uint64_t>(member_.database_bytes()) / kBaseBytesPerEntry;
}

// A base snapshot beyond the last segment would look as if segments were lost. The wait is bounded,
// because a backlog must not prevent base snapshots.
bool BaseUploader::AwaitsSegments(TimePoint now) const {
  if (!transfer_ || !transfer_->planned_at || transfer_->writer != nullptr) return false;
  if (transfer_->name.expiry) return false;
  const TimelineState timeline = progress_.timeline();
  return progress_.uploading() && timeline.base && timeline.end() < transfer_->name.index &&
         now < *transfer_->planned_at + target_.schedule.check_interval;
}

Status BaseUploader::ContinueTransfer(TimePoint now) {
  auto& [timeline, name, key_id, database, planned_at, writer] = *transfer_;
  if (!planned_at) {
    bool planned = false;
    RETURN_IF_ERROR(FromDatabaseError(database->Plan(&planned)));
    if (!planned) return absl::OkStatus();
    planned_at = now;
    name.index = database->index();
    name.revision = database->revision();
    name.upload = NewUploadId();
    if (!name.expiry) progress_.SetBaseInProgress(name.index);
    return absl::OkStatus();
  }
  const TimelineState current = progress_.timeline();
  const KeyRing keys = target_.keys.Get();
  if (current.name != timeline || keys.FirstId() != key_id ||
      (writer == nullptr && (!progress_.uploading() || name.index < current.last_missing))) {
    transfer_.reset();
    return absl::OkStatus();
  }
  if (writer == nullptr) {
    if (!name.expiry) RETURN_IF_ERROR(UploadAnchor(timeline, name));
    ASSIGN_OR_RETURN(writer, EnvelopeWriter::Create(*target_.store, keys, name.Path(timeline),
                                                    database->bytes()));
  }
  std::string chunk;
  RETURN_IF_ERROR(FromDatabaseError(database->Read(kBaseChunkBytes, &chunk)));
  return chunk.empty() ? FinishTransfer(now) : writer->Append(chunk);
}

Status BaseUploader::FinishTransfer(TimePoint now) {
  const std::string& timeline = transfer_->timeline;
  const BaseName& name = transfer_->name;
  ASSIGN_OR_RETURN(const uint64_t bytes, transfer_->writer->Commit());
  LOG_INFO(name.expiry ? "uploaded a restore point" : "uploaded a base snapshot",
           {"timeline", timeline}, {"index", name.index.value()},
           {"revision", name.revision.value()}, {"size-bytes", bytes});
  if (member_.on_base_snapshot) member_.on_base_snapshot(name.revision);
  progress_.CountUpload(bytes);
  if (name.expiry) {
    points_complete_ = {timeline, DayNumberOf(name.time)};
  } else {
    progress_.Learn({.name = timeline, .base = name});
    uploaded_at_ = now;
    housekeeper_.OnBaseUploaded();
  }
  transfer_.reset();
  backoff_.Reset();
  progress_.Report(Progress::Activity::kBases, absl::OkStatus());
  return absl::OkStatus();
}

Status BaseUploader::UploadAnchor(const std::string& timeline, const BaseName& base) {
  const StatusOr<std::optional<Anchor>> anchor = log_.AnchorAt(base.index);
  log_.Close();
  // A base snapshot is the remedy for a WAL that lacks entries, so it cannot depend on the WAL.
  if (!anchor.ok() || !*anchor) return absl::OkStatus();
  ASSIGN_OR_RETURN(const uint64_t bytes,
                   WriteObject(*target_.store, target_.keys.Get(), base.AnchorPath(timeline),
                               (*anchor)->Encode()));
  progress_.CountUpload(bytes);
  return absl::OkStatus();
}

}  // namespace kvorum::backup
