#include "features/backup/upload/housekeeper.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/log/log.h"
#include "base/serialize.h"
#include "base/strings.h"
#include "features/backup/catalog/catalog.h"
#include "features/backup/catalog/retention.h"
#include "features/backup/format/envelope.h"
#include "features/backup/restore/reporting.h"
#include "features/backup/upload/history_matcher.h"
#include "proto/backup.pb.h"

namespace kvorum::backup {
namespace {

// Hashing takes at most 1 % of the time.
constexpr int kPausePerHashTime = 100;
constexpr uint64_t kDeletionsPerStep = 1000;
constexpr Duration kAbandonedAfter = std::chrono::hours(24);
// The alert on failures needs one every five minutes.
constexpr int kMaxBackoffChecks = 6;

// REQUIRES: `later` starts inside `earlier`.
StatusOr<bool> SegmentsDiffer(const Target& target, const std::string& timeline,
                              const SegmentName& earlier, const SegmentName& later) {
  const KeyRing keys = KeysForComparison(target);
  ASSIGN_OR_RETURN(const auto first, ReadSegment(*target.store, keys, timeline, earlier));
  ASSIGN_OR_RETURN(const auto second, ReadSegment(*target.store, keys, timeline, later));
  for (size_t i = later.first - earlier.first, j = 0; i < first.size() && j < second.size();) {
    if (first[i++].entry != second[j++].entry) return true;
  }
  return false;
}

// Returns true if two segments that end at or after `from` differ in an entry. It reads only those
// that overlap, which are rare.
StatusOr<bool> HasConflict(const Target& target, const std::string& timeline, Index from) {
  std::optional<SegmentName> furthest;
  for (const auto cursor = SegmentCursor::New(*target.store, timeline, from);;) {
    ASSIGN_OR_RETURN(const std::optional<SegmentName> segment, cursor->Next());
    if (!segment) return false;
    if (furthest && segment->first <= furthest->last) {
      StatusOr<bool> differ = SegmentsDiffer(target, timeline, *furthest, *segment);
      if (differ.ok() ? *differ : !IsUnreadableObject(differ.status())) return differ;
    }
    if (!furthest || segment->last > furthest->last) furthest = segment;
  }
}

}  // namespace

BackoffPolicy UploaderBackoff(const Schedule& schedule) {
  return {.increment = schedule.segment_interval,
          .max = kMaxBackoffChecks * schedule.check_interval};
}

Housekeeper::Housekeeper(const LocalMember& member, const ApplyHistory& history, Progress& progress,
                         const Timekeeper& timekeeper, Random& random)
    : member_(member),
      target_(*member.target),
      history_(history),
      progress_(progress),
      timekeeper_(timekeeper),
      random_(random) {}

bool Housekeeper::Work(TimePoint now, const TimelineState& timeline) {
  if (pending_hash_ && pending_hash_->timeline != timeline.name) pending_hash_.reset();
  const std::string key_id = target_.keys.Get().FirstId();
  if (std::exchange(key_id_, key_id) != key_id || now >= audit_.due) {
    const Status status = Audit(timeline);
    Conclude(audit_, status, now + target_.schedule.audit_interval);
    deletion_.due = TimePoint::min();
  } else if (pending_hash_ && timeline.end() >= pending_hash_->index) {
    UploadHash();
  } else if (!pending_hash_ && now >= hash_.due && member_.revision() != hashed_) {
    TakeHash(timeline.name);
  } else if (DeletionIsDue(now)) {
    const StatusOr<bool> more = DeleteExpired(timeline.name);
    Conclude(deletion_, more.status(), more.value_or(false) ? now : TimePoint::max());
  } else {
    return false;
  }
  return true;
}

void Housekeeper::Reset() {
  for (Chore* const chore : {&audit_, &hash_, &deletion_}) {
    chore->backoff.Reset();
    progress_.Dismiss(chore->activity);
  }
  audit_.due = TimePoint::min();
  base_wanted_ = false;
  pending_hash_.reset();
}

void Housekeeper::OnBaseUploaded() {
  base_wanted_ = false;
  hashed_ = Revision(0);
  hash_.due = TimePoint::min();
}

void Housekeeper::Conclude(Chore& chore, const Status& status, TimePoint next) {
  progress_.Report(chore.activity, status);
  if (status.ok()) {
    chore.backoff.Reset();
    chore.due = next;
  } else {
    chore.due = member_.clock->Now() + chore.backoff.Next(UploaderBackoff(target_.schedule));
  }
}

Status Housekeeper::Audit(const TimelineState& timeline) {
  ASSIGN_OR_RETURN(const auto bases, ListBases(*target_.store, timeline.name));
  if (bases.empty()) {
    base_wanted_ = true;
    return absl::OkStatus();
  }
  // The uploader compares only the newest segments with its log, so it misses a delayed upload.
  ASSIGN_OR_RETURN(const bool conflict, HasConflict(target_, timeline.name, bases.back().index));
  if (conflict) {
    progress_.ReportConflict(timeline.name);
    return absl::DataLossError(StrCat("timeline ", timeline.name, " has conflicting segments"));
  }
  ASSIGN_OR_RETURN(const Chain chain, FollowChain(*target_.store, timeline.name, bases.back()));
  if (chain.last < timeline.last() && !timeline.NeedsBase()) {
    LOG_WARN("a segment is missing from the backup; taking a new base snapshot",
             {"timeline", timeline.name}, {"first-index", chain.last.value() + 1});
    progress_.CountLoss();
    progress_.Learn({.name = timeline.name, .last_missing = timeline.last()});
    base_wanted_ = true;  // The missing object may be the newest base snapshot itself.
  }
  ASSIGN_OR_RETURN(const auto hashes, ListCheckpoints(*target_.store, timeline.name));
  if (!hashes.empty()) hashed_ = hashes.back().revision;
  return AuditKey(timeline.name, bases.back());
}

Status Housekeeper::AuditKey(const std::string& timeline, const BaseName& base) {
  const StatusOr<std::string> id = ReadKeyId(*target_.store, base.Path(timeline));
  if (!id.ok() && !absl::IsDataLoss(id.status())) return id.status();
  const KeyRing keys = target_.keys.Get();
  // An unknown key is a newer one, and the next check of the target ends this member's uploads.
  const bool unknown = id.ok() && !id->empty() && !keys.Has(*id) &&
                       !std::ranges::contains(target_.retired_keys, *id);
  if (unknown || (id.ok() && *id == keys.FirstId())) return absl::OkStatus();
  base_wanted_ = true;
  if (!id.ok()) {
    LOG_WARN("the newest base snapshot is damaged; taking a new one", {"error", id.status()});
  } else if (keys.keys.empty()) {
    LOG_WARN("the backup's key is retired; taking an unencrypted base snapshot",
             {"timeline", timeline});
  } else {
    LOG_WARN("the newest base snapshot does not use this member's first key; taking a new one",
             {"timeline", timeline}, {"key-id", keys.FirstId()});
  }
  return absl::OkStatus();
}

void Housekeeper::TakeHash(const std::string& timeline) {
  const TimePoint began = member_.clock->Now();
  etcdserverpb::HashKVResponse hash;
  const server::Error error = member_.hash(&hash);
  const TimePoint ended = member_.clock->Now();
  hash_.due =
      ended + std::max(target_.schedule.checkpoint_interval, kPausePerHashTime * (ended - began));
  if (error != server::Error::kOk) return Conclude(hash_, FromDatabaseError(error), hash_.due);
  backuppb::Checkpoint checkpoint;
  checkpoint.set_revision(hash.hash_revision());
  checkpoint.set_compact_revision(hash.compact_revision());
  checkpoint.set_hash(hash.hash());
  pending_hash_ = {.timeline = timeline,
                   .index = history_.last_write(),
                   .name = {.revision = Revision(hash.hash_revision()),
                            .time = TimestampNow(*member_.clock),
                            .upload = {member_.id, random_.Next()}},
                   .record = SerializeBounded(checkpoint)};
}

void Housekeeper::UploadHash() {
  const PendingHash hash = *std::exchange(pending_hash_, std::nullopt);
  const StatusOr<uint64_t> bytes =
      WriteObject(*target_.store, target_.keys.Get(), hash.name.Path(hash.timeline), hash.record);
  Conclude(hash_, bytes.status(), hash_.due);
  progress_.CountUpload(bytes.value_or(0));
  // After a failure, a retry is due even if an audit finds an equal hash.
  hashed_ = bytes.ok() ? hash.name.revision : Revision(0);
}

StatusOr<bool> Housekeeper::DeleteExpired(const std::string& timeline) {
  ObjectStore& store = *target_.store;
  if (target_.schedule.retention > Duration::zero()) {
    ASSIGN_OR_RETURN(const auto bases, ListBases(store, timeline));
    ASSIGN_OR_RETURN(
        const uint64_t deleted,
        ApplyRetention(store, timeline, timekeeper_.RetentionCutoff(bases), kDeletionsPerStep));
    if (deleted == kDeletionsPerStep) return true;
  }
  if (target_.schedule.retention > Duration::zero() && target_.restore_points.enabled()) {
    ASSIGN_OR_RETURN(const auto points, ListRestorePoints(store, timeline));
    const Timestamp now = TimestampNow(*member_.clock);
    for (const BaseName& point : target_.restore_points.Expired(points, now)) {
      RETURN_IF_ERROR(store.Delete(point.Path(timeline)));
      LOG_INFO("deleted an expired restore point", {"object", point.Path(timeline)});
    }
  }
  RETURN_IF_ERROR(store.DeleteAbandonedUploads(member_.clock->WallNow() - kAbandonedAfter));
  return false;
}

}  // namespace kvorum::backup
