#include "features/backup/restore/restore.h"

#include <algorithm>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "features/backup/catalog/catalog.h"
#include "features/backup/restore/latest_timeline.h"
#include "features/backup/restore/missing_entries.h"
#include "features/backup/restore/replay.h"
#include "features/backup/restore/reporting.h"
#include "features/backup/restore/snapshot_output.h"
#include "features/backup/restore/time_doubts.h"

namespace kvorum::backup {
namespace {

std::string PointText(const RestorePoint& point) {
  if (point.revision) return StrCat("revision ", point.revision->value());
  if (point.time) return StrCat("time ", TimestampText(*point.time));
  return point.index ? StrCat("index ", point.index->value()) : "the latest state";
}

// Returns true if `base` is not after `point`. A base snapshot of exactly the requested revision
// counts as after it, because it may include later entries that created no revision.
bool BasePrecedes(const BaseName& base, const RestorePoint& point) {
  if (point.revision) return base.revision < *point.revision;
  if (point.time) return base.time <= *point.time;
  return !point.index || base.index <= *point.index;
}

class PointRestorer {
 public:
  explicit PointRestorer(const RestoreRequest& request)
      : request_(request), point_(request.point) {}

  // Builds the state of the requested point.
  StatusOr<Restored> Run();
  const mvcc::Store& store() const { return replica_->store(); }
  Status KeepBackend() { return Replica::KeepBackend(std::move(replica_)); }

 private:
  StatusOr<Restored> ReplayChain();
  // Loads the restore point that has the requested state, or adds the nearest ones to `error`.
  StatusOr<Restored> LoadRestorePoint(const Status& error);
  // Replays from the last of `bases`, or from an earlier one if that is unreadable.
  StatusOr<Restored> ReplayFrom(std::span<const BaseName> bases);
  StatusOr<BaseName> LoadNewestReadable(std::span<const BaseName> bases);
  // Fails if the names alone show that `chain` ends before the point.
  Status CheckChainMayReach(const Chain& chain);
  // Fails if the replay has ended, at `end`, before the point.
  Status CheckReached(const Restored& end);

  const RestoreRequest& request_;
  const RestorePoint& point_;
  std::vector<BaseName> bases_;
  std::unique_ptr<Replica> replica_;
};

Status PointRestorer::CheckReached(const Restored& end) {
  const bool short_of_time = point_.time && end.time < *point_.time;
  if (!short_of_time && end.revision >= point_.revision.value_or(end.revision) &&
      end.index >= point_.index.value_or(end.index)) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::optional<MissingEntries> missing,
                   FindMissingEntries(*request_.store, request_.timeline, end.index));
  if (short_of_time && !missing) return absl::OkStatus();
  const std::string where = StrCat("index ", end.index.value(), ", revision ", end.revision.value(),
                                   ", time ", TimestampText(end.time));
  const std::string cause =
      missing ? StrCat(ExplainMissingEntries(request_, *missing), "; the state before them is at ")
              : StrCat("timeline ", request_.timeline, " ends at ");
  return absl::OutOfRangeError(StrCat(PointText(point_), " is not restorable: ", cause, where));
}

Status PointRestorer::CheckChainMayReach(const Chain& chain) {
  if (point_.revision) {
    // The chain's revision is a lower bound, but each entry creates at most one revision.
    const BaseName& base = chain.bases.front();
    if (static_cast<uint64_t>(*point_.revision - base.revision) <= chain.last - base.index) {
      return absl::OkStatus();
    }
  } else if (!point_.time && !point_.index) {
    return CheckChainIsLast(request_, chain);
  }
  return CheckReached({.index = chain.last, .revision = chain.revision, .time = chain.time});
}

StatusOr<BaseName> PointRestorer::LoadNewestReadable(std::span<const BaseName> bases) {
  replica_.reset();
  std::vector<Status> errors;
  for (auto base = bases.rbegin(); base != bases.rend(); ++base) {
    if (!errors.empty()) {
      ASSIGN_OR_RETURN(const Chain chain, FollowChain(*request_.store, request_.timeline, *base));
      if (chain.last < bases.back().index) break;
    }
    StatusOr<std::unique_ptr<Replica>> replica = Replica::Load(request_, *base);
    if (IsUnreadableObject(replica.status())) {
      errors.push_back(replica.status());
      continue;
    }
    ASSIGN_OR_RETURN(replica_, std::move(replica));
    for (const Status& error : errors) {
      ReportWarning(request_, StrCat("using an older base snapshot: ", error.message()));
    }
    return *base;
  }
  return errors.front();
}

StatusOr<Restored> PointRestorer::ReplayFrom(std::span<const BaseName> bases) {
  // These are listed before the segments, because a running cluster keeps adding both.
  ASSIGN_OR_RETURN(const auto recorded, ListCheckpoints(*request_.store, request_.timeline));
  ASSIGN_OR_RETURN(const Chain chain,
                   FollowChain(*request_.store, request_.timeline, bases.back()));
  RETURN_IF_ERROR(CheckChainMayReach(chain));
  ReplayPlan plan{.last = point_.index.value_or(chain.last), .point = point_};
  ASSIGN_OR_RETURN(plan.base, LoadNewestReadable(bases));
  const auto next = std::ranges::upper_bound(bases_, bases.back().index, {}, &BaseName::index);
  plan.expected = next == bases_.end() ? plan.last : std::min(plan.last, next->index);

  HashChecker hashes(request_);
  const std::optional<CheckpointName> sample = NewestHash(
      recorded, {.revision = point_.revision.value_or(chain.revision), .time = point_.time});
  if (request_.check_hashes) {
    RETURN_IF_ERROR(hashes.List(plan.base.revision));
  } else if (sample && sample->revision >= plan.base.revision) {
    hashes.Sample(*sample);
  }
  MergedLog log(request_, plan.base.index, MergedLog::OnUnreadable::kUseOtherCopies);
  ASSIGN_OR_RETURN(const Restored end, Replay(request_, plan, log, hashes, *replica_));
  log.ReportSkipped();
  if (end.index == plan.last) RETURN_IF_ERROR(CheckReached(end));
  if (plan.last == chain.last) {
    WarnOfLaterRevision(request_, NewestHash(recorded, point_), end.revision);
  }
  return end;
}

StatusOr<Restored> PointRestorer::LoadRestorePoint(const Status& error) {
  ASSIGN_OR_RETURN(const auto points, ListRestorePoints(*request_.store, request_.timeline));
  if (points.empty()) return error;
  const auto after = std::ranges::find_if_not(
      points, [this](const BaseName& point) { return BasePrecedes(point, point_); });
  const BaseName* const next = after == points.end() ? nullptr : &*after;
  const BaseName* const previous = after == points.begin() ? nullptr : &*(after - 1);
  const BaseName* match = next != nullptr && next->revision == point_.revision ? next : nullptr;
  if (point_.time && previous != nullptr &&
      (previous->time == point_.time || (next != nullptr && next->index == previous->index))) {
    match = previous;
  }
  if (match == nullptr) {
    std::string text(error.message());
    for (const BaseName* const point : {previous, next}) {
      if (point == nullptr) continue;
      StrAppend(&text, "; --to-time ", TimestampText(point->time), " selects the ",
                point == next ? "next" : "previous", " restore point, with revision ",
                point->revision.value());
    }
    return Status(error.code(), text);
  }
  replica_.reset();
  ASSIGN_OR_RETURN(replica_, Replica::Load(request_, *match));
  RETURN_IF_ERROR(replica_->Settle());
  return Restored{
      .base = *match, .index = match->index, .revision = match->revision, .time = match->time};
}

StatusOr<Restored> PointRestorer::Run() {
  StatusOr<Restored> end = ReplayChain();
  const bool absent =
      absl::IsOutOfRange(end.status()) || (absl::IsNotFound(end.status()) && bases_.empty());
  return absent && !request_.base ? LoadRestorePoint(end.status()) : end;
}

StatusOr<Restored> PointRestorer::ReplayChain() {
  if (request_.base) {
    bases_ = {*request_.base};
  } else {
    ASSIGN_OR_RETURN(bases_, ListBases(*request_.store, request_.timeline));
  }
  if (bases_.empty()) {
    return absl::NotFoundError(StrCat("timeline ", request_.timeline, " has no base snapshot"));
  }
  const auto after = std::ranges::find_if_not(
      bases_, [this](const BaseName& base) { return BasePrecedes(base, point_); });
  const BaseName& first = bases_.front();
  StatusOr<Restored> end = absl::OutOfRangeError(
      StrCat(PointText(point_), " is not restorable: the oldest base snapshot of timeline ",
             request_.timeline, " is at index ", first.index.value(), ", revision ",
             first.revision.value(), ", time ", TimestampText(first.time)));
  if (after != bases_.begin()) end = ReplayFrom({bases_.begin(), after});
  // A caller that checks hashes must see their mismatches, which are DataLoss too.
  const bool unreadable = IsUnreadableObject(end.status()) && !request_.check_hashes;
  if (!(unreadable || absl::IsOutOfRange(end.status())) || after == bases_.end() ||
      after->revision != point_.revision) {
    return end;
  }
  ASSIGN_OR_RETURN(const Restored exact, ReplayFrom({after, after + 1}));
  if (unreadable) ReportWarning(request_, std::string(end.status().message()));
  ReportWarning(request_, StrCat(PointText(point_),
                                 " comes from a base snapshot, which may include"
                                 " later changes of leases, users and the"
                                 " compacted revision"));
  return exact;
}

}  // namespace

StatusOr<Restored> Restore(const RestoreRequest& request) {
  const RestorePoint& point = request.point;
  if (point.revision ? point.time || point.index : point.time && point.index) {
    return absl::InvalidArgumentError("a restore point has at most one revision, time or index");
  }
  RETURN_IF_ERROR(WarnIfForked(request));
  Restored restored;
  RETURN_IF_ERROR(InWorkDirectory(request, [&]() -> Status {
    SnapshotOutput output(request);
    if (!request.output.empty()) RETURN_IF_ERROR(output.Create());
    PointRestorer restorer(request);
    ASSIGN_OR_RETURN(restored, restorer.Run());
    if (point.time && !restored.base.expiry) RETURN_IF_ERROR(CheckTimeIsCertain(request, restored));
    if (request.on_restored) RETURN_IF_ERROR(request.on_restored(restorer.store()));
    if (!request.backend_output.empty()) return restorer.KeepBackend();
    return request.output.empty() ? absl::OkStatus() : output.Write(restorer.store());
  }));
  return restored;
}

}  // namespace kvorum::backup
