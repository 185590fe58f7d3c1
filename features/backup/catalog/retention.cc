#include "features/backup/catalog/retention.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <vector>

#include "features/backup/catalog/catalog.h"

namespace kvorum::backup {
namespace {

// One run chooses the oldest base snapshot to keep, and deletes only what precedes it. All members
// order base snapshots alike, so concurrent runs have the effect of the run with the latest cutoff.
class RetentionRun {
 public:
  RetentionRun(ObjectStore& store, const std::string& timeline, Timestamp cutoff,
               uint64_t max_deletions)
      : store_(store), timeline_(timeline), cutoff_(cutoff), max_deletions_(max_deletions) {}

  StatusOr<uint64_t> Run() {
    ASSIGN_OR_RETURN(bases_, ListBases(store_, timeline_));
    if (bases_.empty()) return 0;
    ASSIGN_OR_RETURN(checkpoints_, ListCheckpoints(store_, timeline_));
    ASSIGN_OR_RETURN(gaps_, ListGaps(store_, timeline_));
    RETURN_IF_ERROR(DeleteOldHistory());
    return deleted_;
  }

 private:
  Status DeleteOldHistory() {
    ASSIGN_OR_RETURN(const size_t kept, OldestNeededBase());
    for (size_t i = 0; i < kept; ++i) RETURN_IF_ERROR(DeleteIfExpired(bases_[i]));
    if (Exhausted()) return absl::OkStatus();

    const BaseName& oldest = bases_[kept];
    ASSIGN_OR_RETURN(const std::optional<SegmentName> newest, NewestSegment());
    if (newest) RETURN_IF_ERROR(DeleteSegments(std::min(oldest.index, newest->last - 1)));
    for (const CheckpointName& checkpoint : checkpoints_) {
      if (checkpoint.revision < oldest.revision) RETURN_IF_ERROR(DeleteIfExpired(checkpoint));
    }
    for (const GapName& gap : gaps_) {
      if (gap.last <= oldest.index) RETURN_IF_ERROR(DeleteIfExpired(gap));
    }
    return DeleteAnnotationsBefore(oldest);
  }

  // Deletes the anchors and time doubts that no restore from `oldest` or later needs.
  Status DeleteAnnotationsBefore(const BaseName& oldest) {
    ASSIGN_OR_RETURN(const std::vector<BaseName> anchored, ListAnchors(store_, timeline_));
    for (const BaseName& base : anchored) {
      if (base.index < oldest.index && Expired(base)) {
        RETURN_IF_ERROR(Delete(base.AnchorPath(timeline_)));
      }
    }
    ASSIGN_OR_RETURN(const std::vector<TimeDoubtName> doubts, ListTimeDoubts(store_, timeline_));
    for (const TimeDoubtName& doubt : doubts) {
      if (doubt.end() < std::min(oldest.time, cutoff_)) {
        RETURN_IF_ERROR(Delete(doubt.Path(timeline_)));
      }
    }
    return absl::OkStatus();
  }

  // Returns a position in `bases_`, before which all base snapshots have expired.
  StatusOr<size_t> OldestNeededBase() {
    // Stopping at the first recent base snapshot keeps a member whose clock is far behind from
    // expiring the history before its own base snapshot.
    size_t recent = 0;
    while (recent < bases_.size() && Expired(bases_[recent])) ++recent;
    if (recent == 0) return 0;
    if (recent == bases_.size()) return recent - 1;
    ASSIGN_OR_RETURN(const bool ended, EndedBeforeCutoff(bases_[recent - 1], bases_[recent]));
    return ended ? recent : recent - 1;
  }

  // Returns true if the chain of `base` does not reach `next`, and its end was superseded before
  // the cutoff. Only a gap record proves that. Without one, the cluster may have been idle at the
  // cutoff, and the segments that lead to `next` may still be in flight.
  StatusOr<bool> EndedBeforeCutoff(const BaseName& base, const BaseName& next) {
    Index superseded;  // Entries up to this index were committed before the cutoff.
    for (const GapName& gap : gaps_) {
      if (Expired(gap)) superseded = std::max(superseded, gap.last);
    }
    const std::unique_ptr<SegmentCursor> cursor =
        SegmentCursor::New(store_, timeline_, base.index + 1);
    for (Index end = base.index; end < std::min(superseded, next.index);) {
      ASSIGN_OR_RETURN(const std::optional<SegmentName> segment, cursor->Next());
      if (!segment || segment->first > end + 1) return true;
      if (!Expired(*segment)) break;
      end = std::max(end, segment->last);
    }
    return false;
  }

  StatusOr<std::optional<SegmentName>> NewestSegment() {
    ASSIGN_OR_RETURN(const auto newest, ListNewestSegments(store_, timeline_, Index(0), 1));
    return newest.empty() ? std::nullopt : std::optional(newest.back());
  }

  // Deletes the expired segments that end at or before `last`.
  Status DeleteSegments(Index last) {
    for (const auto cursor = SegmentCursor::New(store_, timeline_, Index(0)); !Exhausted();) {
      ASSIGN_OR_RETURN(const std::optional<SegmentName> segment, cursor->Next());
      if (!segment || segment->first > last) break;
      if (segment->last <= last) RETURN_IF_ERROR(DeleteIfExpired(*segment));
    }
    return absl::OkStatus();
  }

  template <typename Name>
  bool Expired(const Name& name) const {
    return name.time < cutoff_;
  }

  template <typename Name>
  Status DeleteIfExpired(const Name& name) {
    return Expired(name) ? Delete(name.Path(timeline_)) : absl::OkStatus();
  }

  Status Delete(const std::string& path) {
    if (Exhausted()) return absl::OkStatus();
    RETURN_IF_ERROR(store_.Delete(path));
    ++deleted_;
    return absl::OkStatus();
  }

  bool Exhausted() const { return deleted_ == max_deletions_; }

  ObjectStore& store_;
  const std::string& timeline_;
  const Timestamp cutoff_;
  const uint64_t max_deletions_;
  uint64_t deleted_ = 0;
  std::vector<BaseName> bases_;
  std::vector<CheckpointName> checkpoints_;
  std::vector<GapName> gaps_;
};

}  // namespace

StatusOr<uint64_t> ApplyRetention(ObjectStore& store, const std::string& timeline, Timestamp cutoff,
                                  uint64_t max_deletions) {
  return RetentionRun(store, timeline, cutoff, max_deletions).Run();
}

}  // namespace kvorum::backup
