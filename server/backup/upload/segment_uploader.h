#pragma once
// SegmentUploader uploads the entries that its member has applied, and decides when it should.
//
// The leader uploads. While there are writes, every member also checks the target at intervals. A
// follower starts to upload if the timeline has not grown between two checks, as under a leader
// without a backup, and stops when it sees uploads of the leader or of a member with a lower ID.
// Concurrent uploaders only waste space, since their segments hold the same committed entries.
//
// The job blocks on the target and on the disk, so it needs a stage of its own.

#include <atomic>
#include <memory>
#include <optional>
#include <string>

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
  // These return true if entries remain that should be uploaded without a pause.
  StatusOr<bool> Work(TimePoint now);
  StatusOr<bool> Continue(const TimelineState& timeline);

  // Lists the target, and updates the timeline and this member's role.
  Status Check(bool leads);
  bool ShouldYield(const std::vector<SegmentName>& newest, Index known) const;
  Status FillGap(const std::string& timeline, const GapName& gap);
  Status StartTimeline();
  Status SkipMissingEntries(const TimelineState& timeline);
  // Returns where to begin when earlier entries do not matter, at `from` or later.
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
  Duration backoff_{0};
  std::atomic<bool> finishing_ = false;
  Notification finished_;
};

}  // namespace kvorum::server::backup
