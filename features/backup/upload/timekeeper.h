#pragma once
// Timekeeper watches the member's clocks once a second, and carries its knowledge of time across a
// restart in the file member/BACKUP-CLOCK. That knowledge is when the entries that wait for their
// upload were applied, and how much time the member has seen pass.
//
// It also tells the ApplyHistory whether the member is current, because only then is the time at
// which it applies an entry the time of the write.
//
// The job must run while the target stalls, and blocks on the disk and on Raft, so it needs a stage
// of its own.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <optional>
#include <span>

#include "features/backup/upload/member.h"
#include "features/backup/upload/progress.h"
#include "features/backup/upload/witnessed_time.h"
#include "server/datadir/state_file.h"
#include "server/stages/job_stage.h"

namespace kvorum::backup {

class Timekeeper : public server::Job {
 public:
  // Loads the file. The references must outlive this. REQUIRES: the member has applied no entry.
  Timekeeper(const LocalMember& member, ApplyHistory& history, Progress& progress);

  TimePoint Step(TimePoint now) override;
  // Saves the file at a shutdown. REQUIRES: the job does not run.
  void Finish();
  // Returns the time before which objects have expired, given the timeline's base snapshots.
  // Thread-safe.
  Timestamp RetentionCutoff(std::span<const BaseName> bases) const;

 private:
  void Load();
  // Returns true if the wall clock has skipped some time.
  bool ObserveClock();
  // Returns true if writes have waited for longer than they do in a healthy backup.
  bool IsStuck(const BackupStatus& status) const;
  void Save(bool with_backlog);
  void ConfirmCurrent(TimePoint now);

  const LocalMember& member_;
  const Schedule& schedule_;
  ApplyHistory& history_;
  Progress& progress_;
  server::StateFile file_;

  mutable absl::Mutex mutex_;
  WitnessedTime witnessed_ ABSL_GUARDED_BY(mutex_);
  std::optional<TimePoint> observed_at_;

  TimePoint saved_at_;
  Index saved_write_;           // The last write at that time.
  bool saved_backlog_ = false;  // Whether the file has entries that wait for their upload.

  // The last read index, which proves that the member is current while it keeps this leader.
  MemberId confirmed_leader_;
  Index confirmed_write_;
  TimePoint confirmed_at_;
  TimePoint current_at_;
};

}  // namespace kvorum::backup
