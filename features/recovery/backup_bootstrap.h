#pragma once
// BackupBootstrap applies --backup-bootstrap and the --backup-restore-* flags to the backup at the
// target, for a member that is about to found a cluster.
//
// An empty start, a named timeline and a revision are meant for one bootstrap. If they were left in
// the configuration, the next total loss would drop all writes since then, so they are refused.

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/status.h"
#include "features/backup/options.h"
#include "features/backup/restore/restore.h"
#include "features/backup/target.h"
#include "features/join/backup_source.h"

namespace kvorum::recovery {

class BackupBootstrap final : public join::BackupSource {
 public:
  // All pointers must outlive this object.
  BackupBootstrap(backup::Options::Bootstrap options, const backup::Target* target, Env* env,
                  const Clock* clock, int64_t memory_limit_bytes = 0)
      : options_(std::move(options)),
        target_(*target),
        env_(*env),
        clock_(*clock),
        memory_limit_bytes_(memory_limit_bytes) {}

  // With --backup-bootstrap=restore, makes a target without a backup an error, because the cluster
  // is known to have existed.
  void RequireBackup() { requires_backup_ = true; }

  StatusOr<std::string> ChoosePoint() override;
  StatusOr<join::RestoredFile> Restore(const std::string& dir,
                                       const OnProgress& on_progress) override;
  void RecordBootstrap() override;
  std::unique_ptr<BackupSource> ForCommand(const server::LocalCommand& command) const override;
  StatusOr<std::map<std::string, std::string>> DescribeTimelines() override;
  std::string timeline() const override { return timeline_; }

 private:
  // Fails if the settings are meant for one bootstrap, and have already created a cluster.
  Status CheckNotUsedBefore(const std::vector<std::string>& timelines) const;

  const backup::Options::Bootstrap options_;
  const backup::Target& target_;
  Env& env_;
  const Clock& clock_;
  const int64_t memory_limit_bytes_;
  bool for_command_ = false;  // If set, errors name the flags of kvorumutl.
  bool requires_backup_ = false;
  bool warned_empty_ = false;
  // The last choice.
  std::string timeline_;
  backup::RestorePoint point_;
};

}  // namespace kvorum::recovery
