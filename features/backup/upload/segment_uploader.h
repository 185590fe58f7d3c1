#pragma once
// SegmentUploader uploads the entries that its member has applied, and decides when it should.
//
// The leader uploads. While there are writes, every member also checks the target at intervals. A
// follower starts to upload if the timeline has not grown between two checks, as under a leader
// without a backup, and stops when it sees uploads of the leader or of a member with a lower ID.
// Concurrent uploaders only waste space, since their segments hold the same committed entries.
//
// The uploader lists the end of its timeline before each segment and after the last one. If it
// finds an object of another history, such as a clone's, it starts a new timeline with a notice.
//
// Every member fills the recorded gaps for which it still has the entries, and reports the others.
//
// The job blocks on the target and on the disk, so it needs a stage of its own.

#include <atomic>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/backoff.h"
#include "base/random.h"
#include "base/threads/notification.h"
#include "features/backup/upload/committed_log.h"
#include "features/backup/upload/doubt_recorder.h"
#include "features/backup/upload/key_guard.h"
#include "features/backup/upload/member.h"
#include "features/backup/upload/progress.h"
#include "features/backup/upload/timeline_finder.h"
#include "server/stages/job_stage.h"

namespace kvorum::backup {

class SegmentUploader : public server::Job {
 public:
  // The references must outlive this.
  SegmentUploader(const LocalMember& member, ApplyHistory& history, Progress& progress,
                  Handover& handover, std::unique_ptr<Random> random);

  TimePoint Step(TimePoint now) override;
  // Makes the job upload the remaining entries and stop. Waits for that until `deadline`.
  // Thread-safe.
  void Finish(TimePoint deadline);

 private:
  // A timeline whose first segment may or may not have reached the target.
  struct PendingTimeline {
    std::string name;
    Index first;
    bool has_notice = false;
  };
  // Where the entries of a segment belong, which decides their times.
  struct Placement {
    std::optional<SegmentName> after;     // The newest segment, if they extend the timeline.
    Timestamp latest = Timestamp::max();  // The time of the gap record, if they fill a gap.
    bool starts_timeline = false;
    // Whether they follow a segment that this process has not compared with its WAL.
    bool needs_anchor = false;
  };
  using Found = TimelineFinder::Found;

  // These return true if work remains that should be done without a pause.
  StatusOr<bool> Work(TimePoint now, bool leads);
  StatusOr<bool> StartTimeline();
  // `checked` is set if `timeline` was listed in this step.
  StatusOr<bool> Continue(const TimelineState& timeline, bool checked);
  // Uploads at most one segment of the oldest open gap.
  StatusOr<bool> FillGap(const std::string& timeline);
  // Reports the newest recorded gap that no member has filled.
  Status ReviewGaps(TimePoint now, const std::string& timeline);
  // Gives a member without a timeline that of its peers, with its key and its age.
  void InheritFromPeers(TimePoint now);

  // Returns the last entry that the timeline should have.
  Index LastToUpload(const TimelineState& timeline) const;
  bool IsIdle(TimePoint now, bool leads, const TimelineState& timeline) const;
  // Returns true if the timeline still ends with its known segments, and has no others.
  StatusOr<bool> EndsAsKnown(const TimelineState& timeline);
  // Lists the target, and updates the timeline and this member's role. Fails if the member lacks
  // the backup's key.
  Status Check(bool leads);
  bool ShouldUpload(bool leads, const std::optional<Found>& found, Index known) const;
  // Makes `found` the member's timeline. `before` is the state before the listing.
  void Adopt(const TimelineState& before, const std::optional<Found>& found);
  // Reports the objects of `before` that the listing `learned` should have shown.
  void NoteLostObjects(const TimelineState& before, bool broken, TimelineState* learned);
  void ReportProblems(const std::optional<Found>& found, const std::string& key_problem);
  Status UploadNotice(const std::string& timeline, NoticeName notice);
  bool MayStartTimeline();
  bool ShouldYield(const std::vector<SegmentName>& newest, Index known) const;
  Status SkipMissingEntries(const TimelineState& timeline);
  // Returns where to begin when earlier entries do not matter, at `from` or later. That is the last
  // request if possible, so that the first segment identifies this member's present history.
  StatusOr<std::optional<Index>> RecentStart(Index from);
  // Uploads one segment that starts at `first`. Returns nullopt if this member does not have it,
  // or cannot prove that it continues the previous segment.
  StatusOr<std::optional<SegmentName>> Upload(const std::string& timeline, Index first, Index last,
                                              const Placement& placement);
  UploadId NewUploadId() { return {member_.id, random_->Next()}; }

  const LocalMember& member_;
  const Schedule& schedule_;
  ApplyHistory& history_;
  Progress& progress_;
  Handover& handover_;
  const std::unique_ptr<Random> random_;
  CommittedLog log_;
  HistoryMatcher matcher_;
  TimelineFinder finder_;
  KeyGuard keys_;
  DoubtRecorder doubts_;

  bool led_ = false;  // Whether the member was the leader in the last step.
  TimePoint next_check_ = TimePoint::min();
  // The end of the timeline at the last check, and whether this member was ahead of it then.
  Index checked_last_;
  bool was_ahead_ = false;
  bool has_problems_ = false;
  bool unconfirmed_ = false;  // Whether a segment was uploaded since the last listing.
  // The last uploaded entry and its anchor, which saves a scan of the WAL for the next segment.
  Index anchored_;
  std::optional<Anchor> anchor_;
  std::optional<TimePoint> start_wanted_since_;
  std::optional<PendingTimeline> pending_;
  std::vector<GapName> listed_gaps_;
  std::deque<GapName> open_gaps_;  // Those that this member has not yet tried to fill.
  TimePoint next_gap_review_ = TimePoint::max();
  Backoff gap_reviews_;
  // A new member gives its predecessor the time for one more segment before it records a gap.
  TimePoint no_gap_before_ = TimePoint::min();
  Backoff backoff_;
  TimePoint retry_at_ = TimePoint::min();
  std::atomic<bool> finishing_ = false;
  Notification finished_;
};

}  // namespace kvorum::backup
