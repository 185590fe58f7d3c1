#pragma once
// Restorer restores the backup for a member without a WAL, either for a new cluster of its list or
// for `kvorumutl recover-from-backup`. It owns the temporary files and the running Recovery. Joiner
// owns the member's ID and state, and creates the member from file().
//
// Threads: the joiner's thread calls the methods, which block on the disk and the network.

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/status.h"
#include "features/join/backup_source.h"
#include "features/join/newcomer/recovery.h"
#include "server/datadir/data_paths.h"

namespace kvorum::join {

class Restorer {
 public:
  // All pointers must outlive the restorer.
  struct Deps {
    server::DataPaths paths;
    Env* env = nullptr;
    Clock* clock = nullptr;
    BackupSource* backup = nullptr;  // Null without --backup-url.
    Duration check_interval{0};
    std::function<Status()> check_start;  // See Hooks.
    // Reports the start of a restore, and later its progress.
    std::function<Status(const std::string& detail, bool is_progress)> on_restoring;
    // Returns true if a member of a cluster has contacted this member since the last survey.
    std::function<bool()> was_contacted;
    // Tells the peers that a recovery has begun or ended.
    std::function<void(bool recovering)> on_recovering;
    // Creates the only member of a new cluster from file().
    std::function<Status(const std::shared_ptr<server::LocalRequest>&)> found_alone;
  };
  explicit Restorer(Deps deps);

  // Sets `*origin` (View::origin), or restores the backup so that the next call can set it. Repeats
  // an error until the next check is due. REQUIRES: there is a backup.
  Status CheckBackup(std::optional<std::string>* origin);
  bool IsCheckDue() const { return deps_.clock->Now() >= next_check_; }

  // Begins a recovery, or finishes `request` with a refusal.
  void BeginRecovery(const std::shared_ptr<server::LocalRequest>& request, Phase phase);
  bool recovering() const { return recovery_.has_value(); }
  // Runs one step after a survey (see Recovery::Next), and returns the pause before the next. An
  // error must end the process. REQUIRES: recovering().
  StatusOr<Duration> ContinueRecovery(const Responses& peers, bool is_listed);

  const std::optional<RestoredFile>& file() const { return file_; }
  // Call it when the temporary files have been used or removed.
  void ForgetFile() { file_.reset(); }

 private:
  Status DetermineOrigin(std::optional<std::string>* origin);
  Status RestoreBackup(BackupSource& backup, const std::string& point);
  Status CheckStart() const;
  bool IsCancelled() const;
  void SetRecovery(std::optional<Recovery> recovery);

  const Deps deps_;
  std::optional<RestoredFile> file_;
  std::string point_;   // The result of BackupSource::ChoosePoint for `file_`.
  Status check_error_;  // The result of the last check of the backup.
  TimePoint next_check_;
  std::optional<Recovery> recovery_;
};

}  // namespace kvorum::join
