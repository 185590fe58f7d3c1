#pragma once
// Housekeeper does the chores of the uploading member between its base snapshots. It audits the
// newest chain, records hashes, and applies the retention to the member's own timeline.
//
// A chore that fails is reported until it has succeeded, and does not hold up the others.
//
// Not thread-safe. Work blocks on the target.

#include <optional>
#include <string>

#include "base/backoff.h"
#include "base/random.h"
#include "features/backup/upload/member.h"
#include "features/backup/upload/progress.h"
#include "features/backup/upload/timekeeper.h"

namespace kvorum::backup {

// Returns the delays after a failed chore or base snapshot.
BackoffPolicy UploaderBackoff(const Schedule& schedule);

class Housekeeper {
 public:
  // All must outlive this.
  Housekeeper(const LocalMember& member, const ApplyHistory& history, Progress& progress,
              const Timekeeper& timekeeper, Random& random);

  // Does one step of a chore, and returns false if none is due.
  bool Work(TimePoint now, const TimelineState& timeline);
  // Drops all work and failures, because the member does not upload.
  void Reset();
  void OnBaseStarted() { deletion_.due = TimePoint::min(); }
  void OnBaseUploaded();

  bool has_audited() const { return audit_.due != TimePoint::min(); }
  bool DeletionIsDue(TimePoint now) const { return now >= deletion_.due; }
  // Returns true if the audit has found the newest chain broken, or encrypted with another key.
  bool base_wanted() const { return base_wanted_; }

 private:
  struct Chore {
    Progress::Activity activity;
    TimePoint due;
    Backoff backoff = {};
  };
  // A hash waits for the segments up to its revision. Otherwise a clone could leave a hash in the
  // timeline without a segment by which the cluster would notice that clone.
  struct PendingHash {
    std::string timeline;
    Index index;
    CheckpointName name;
    std::string record;
  };

  // Reports the outcome of `chore`, which is due again at `next` unless it has failed.
  void Conclude(Chore& chore, const Status& status, TimePoint next);
  Status Audit(const TimelineState& timeline);
  Status AuditKey(const std::string& timeline, const BaseName& base);
  void TakeHash(const std::string& timeline);
  void UploadHash();
  // Returns true if more objects have expired.
  StatusOr<bool> DeleteExpired(const std::string& timeline);

  const LocalMember& member_;
  const Target& target_;
  const ApplyHistory& history_;
  Progress& progress_;
  const Timekeeper& timekeeper_;
  Random& random_;

  Chore audit_{Progress::Activity::kAudit, TimePoint::min()};
  Chore hash_{Progress::Activity::kHashes, TimePoint::min()};
  Chore deletion_{Progress::Activity::kRetention, TimePoint::max()};
  bool base_wanted_ = false;
  std::string key_id_;  // The key that encrypted at the last step.
  Revision hashed_;
  std::optional<PendingHash> pending_hash_;
};

}  // namespace kvorum::backup
