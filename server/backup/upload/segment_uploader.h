#pragma once
// SegmentUploader uploads the entries that its member has applied, and decides when it should.
//
// The leader uploads. While there are writes, every member also checks the target at intervals. A
// follower starts to upload if the timeline has not grown between two checks, as under a leader
// without a backup, and stops when it sees uploads of the leader or of a member with a lower ID.
// Concurrent uploaders only waste space, since their segments hold the same committed entries.
//
// Every member fills the recorded gaps for which it still has the entries.
//
// The job blocks on the target and on the disk, so it needs a stage of its own.

#include <atomic>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/threads/notification.h"
#include "server/backup/upload/committed_log.h"
#include "server/backup/upload/member.h"
#include "server/backup/upload/progress.h"
#include "server/backup/upload/timeline_finder.h"
#include "server/stages/job_stage.h"

namespace kvorum::server::backup {

class SegmentUploader : public Job {
 public:
  // The references must outlive this.
  SegmentUploader(const LocalMember& member, ApplyHistory& history, Progress& progress,
                  std::unique_ptr<Random> random);

  TimePoint Step(TimePoint now) override;
  // Makes the job upload the remaining entries and stop. Waits for that until `deadline`.
  // Thread-safe.
  void Finish(TimePoint deadline);

 private:
  // A timeline whose first segment may or may not have reached the target.
  struct PendingTimeline {
    std::string name;
    Index first;
  };

  // These return true if work remains that should be done without a pause.
  StatusOr<bool> Work(TimePoint now, bool leads);
  StatusOr<bool> StartTimeline();
  // `checked` is set if `timeline` was listed in this step.
  StatusOr<bool> Continue(const TimelineState& timeline, bool checked);
  // Uploads at most one segment of the oldest open gap.
  StatusOr<bool> FillGap(const std::string& timeline);

  // Returns the last entry that the timeline should have.
  Index LastToUpload(const TimelineState& timeline) const;
  // Lists the target, and updates the timeline and this member's role.
  Status Check(bool leads);
  // Reports a base snapshot of `before` that a new listing should have shown.
  void NoteLostBase(const TimelineState& before, const TimelineState& listed);
  bool MayStartTimeline();
  bool ShouldYield(const std::vector<SegmentName>& newest, Index known) const;
  Status SkipMissingEntries(const TimelineState& timeline);
  // Returns where to begin when earlier entries do not matter, at `from` or later. That is the last
  // request if possible, so that the first segment identifies this member's present history.
  StatusOr<std::optional<Index>> RecentStart(Index from);
  // Uploads one segment that starts at `first`, with its times clamped to [earliest, latest].
  // Returns nullopt if this member does not have `first`.
  StatusOr<std::optional<SegmentName>> Upload(const std::string& timeline, Index first, Index last,
                                              Timestamp earliest, Timestamp latest);
  UploadId NewUploadId() { return {member_.id, random_->Next()}; }

  const LocalMember& member_;
  const Schedule& schedule_;
  ApplyHistory& history_;
  Progress& progress_;
  const std::unique_ptr<Random> random_;
  CommittedLog log_;
  TimelineFinder finder_;

  bool led_ = false;  // Whether the member was the leader in the last step.
  TimePoint next_check_ = TimePoint::min();
  // The end of the timeline at the last check, and whether this member was ahead of it then.
  Index checked_last_;
  bool was_ahead_ = false;
  std::optional<TimePoint> start_wanted_since_;
  std::optional<PendingTimeline> pending_;
  std::vector<GapName> listed_gaps_;
  std::deque<GapName> open_gaps_;  // Those that this member has not yet tried to fill.
  Duration backoff_{0};
  TimePoint retry_at_ = TimePoint::min();
  std::atomic<bool> finishing_ = false;
  Notification finished_;
};

}  // namespace kvorum::server::backup
