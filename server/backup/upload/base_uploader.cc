#include "server/backup/upload/base_uploader.h"

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "base/serialize.h"
#include "base/strings.h"
#include "proto/backup.pb.h"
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
  const StatusOr<bool> more = Work(now);
  if (!more.ok() || !*more) progress_.Report(Progress::Activity::kBases, more.status());
  const Schedule& schedule = target_.schedule;
  if (!more.ok()) {
    transfer_.reset();
    backoff_ = std::min(2 * backoff_ + schedule.segment_interval,
                        kMaxBackoffChecks * schedule.check_interval);
    return member_.clock->Now() + backoff_;
  }
  if (*more) return AfterPause(*member_.clock, now);
  backoff_ = Duration::zero();
  return now + schedule.segment_interval;
}

StatusOr<bool> BaseUploader::Work(TimePoint now) {
  if (transfer_) {
    RETURN_IF_ERROR(ContinueTransfer());
    return true;
  }
  const TimelineState timeline = progress_.timeline();
  if (!progress_.uploading() || timeline.name.empty()) {
    next_audit_ = TimePoint::min();
    return false;
  }
  // Deletions come first after a failure, because the target may be full.
  const bool failed = backoff_ > Duration::zero();
  if (BaseIsDue(timeline) && !(failed && deletion_wanted_)) {
    deletion_wanted_ = true;
    transfer_ = {.timeline = timeline.name, .database = member_.server->NewDatabaseExport()};
    transfer_->name.time = TimestampNow(*member_.clock);
  } else if (now >= next_audit_) {
    // A check that keeps failing must not hold up the other work.
    next_audit_ = now + 2 * kMaxBackoffChecks * target_.schedule.check_interval;
    RETURN_IF_ERROR(CheckChain(timeline));
    next_audit_ = now + target_.schedule.audit_interval;
    deletion_wanted_ = true;
  } else if (!failed &&
             (hash_wanted_ || (now >= next_hash_ && member_.server->revision() != hashed_))) {
    RETURN_IF_ERROR(RecordHash(timeline.name));
  } else if (std::exchange(deletion_wanted_, false)) {
    ASSIGN_OR_RETURN(deletion_wanted_, DeleteExpired());
  } else {
    return false;
  }
  return true;
}

bool BaseUploader::BaseIsDue(const TimelineState& timeline) const {
  if (base_wanted_ || timeline.NeedsBase()) return true;
  const Index last = history_.last_write();
  if (last <= timeline.base->index) return false;
  const Schedule& schedule = target_.schedule;
  if (TimestampNow(*member_.clock) - timeline.base->time >= schedule.base_interval) return true;
  const uint64_t entries = last - timeline.base->index;
  return entries >= schedule.base_entries &&
         entries >= static_cast<uint64_t>(member_.server->status().db_size_in_use_bytes) /
                        kBaseBytesPerEntry;
}

Status BaseUploader::ContinueTransfer() {
  auto& [timeline, name, database, writer] = *transfer_;
  if (writer == nullptr) {
    bool planned = false;
    RETURN_IF_ERROR(FromDatabaseError(database->Plan(&planned)));
    if (!planned) return absl::OkStatus();
    name.index = database->index();
    name.revision = database->revision();
    name.upload = NewUploadId();
    ASSIGN_OR_RETURN(writer, EnvelopeWriter::Create(*target_.store, target_.keys,
                                                    name.Path(timeline), database->bytes()));
  }
  std::string chunk;
  RETURN_IF_ERROR(FromDatabaseError(database->Read(kBaseChunkBytes, &chunk)));
  if (!chunk.empty()) return writer->Append(chunk);
  ASSIGN_OR_RETURN(const uint64_t bytes, writer->Commit());
  LOG_INFO("uploaded a base snapshot", {"timeline", timeline}, {"index", name.index.value()},
           {"revision", name.revision.value()}, {"size-bytes", bytes});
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
  const Error error = member_.server->HashKv(Revision(0), &hash);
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
  }
  const StatusOr<bool> current =
      UsesCurrentKey(*target_.store, target_.keys, bases.back().Path(timeline.name));
  if (!current.ok() && !absl::IsDataLoss(current.status())) return current.status();
  if (!current.value_or(false)) base_wanted_ = true;
  return absl::OkStatus();
}

StatusOr<bool> BaseUploader::DeleteExpired() {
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
