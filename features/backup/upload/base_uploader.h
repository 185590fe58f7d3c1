#pragma once
// BaseUploader does the slow work of the uploading member. It takes base snapshots and restore
// points, and runs the Housekeeper between them.
//
// It pauses as long as it works, and blocks on the target, so it needs a stage of its own.

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/backoff.h"
#include "base/random.h"
#include "features/backup/format/envelope.h"
#include "features/backup/upload/committed_log.h"
#include "features/backup/upload/housekeeper.h"
#include "features/backup/upload/member.h"
#include "features/backup/upload/progress.h"
#include "server/stages/job_stage.h"

namespace kvorum::backup {

class BaseUploader : public server::Job {
 public:
  // The references must outlive this.
  BaseUploader(const LocalMember& member, const ApplyHistory& history, Progress& progress,
               const Timekeeper& timekeeper, std::unique_ptr<Random> random);

  TimePoint Step(TimePoint now) override;
  // Makes the next step the last one. Thread-safe.
  void Stop() { stopped_ = true; }

 private:
  // A base snapshot or a restore point in progress.
  struct Transfer {
    std::string timeline;
    BaseName name;
    std::string key_id;
    std::unique_ptr<server::DatabaseExport> database;
    std::optional<TimePoint> planned_at;
    std::unique_ptr<EnvelopeWriter> writer;  // Null until the upload begins.
  };

  // Returns true if more work is due.
  StatusOr<bool> Work(TimePoint now);
  bool BaseIsDue(TimePoint now, const TimelineState& timeline) const;
  // Returns the expiry of the restore point that is due, if any.
  StatusOr<std::optional<Timestamp>> DuePoint(const std::string& timeline);
  // Returns true while the transfer waits for the segments up to its index.
  bool AwaitsSegments(TimePoint now) const;
  Status ContinueTransfer(TimePoint now);
  Status FinishTransfer(TimePoint now);
  Status UploadAnchor(const std::string& timeline, const BaseName& base);
  UploadId NewUploadId() { return {member_.id, random_->Next()}; }

  const LocalMember& member_;
  const Target& target_;
  const ApplyHistory& history_;
  Progress& progress_;
  const std::unique_ptr<Random> random_;
  CommittedLog log_;
  Housekeeper housekeeper_;

  std::optional<Transfer> transfer_;
  std::optional<TimePoint> uploaded_at_;  // When this process last uploaded a base snapshot.
  // The timeline and the day, counted from 1970, for which no restore point is due.
  std::pair<std::string, int64_t> points_complete_;
  Backoff backoff_;
  std::atomic<bool> stopped_ = false;
};

}  // namespace kvorum::backup
