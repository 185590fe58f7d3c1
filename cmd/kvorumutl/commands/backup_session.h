#pragma once
// BackupSession holds what `backup verify` and `backup restore` share: the opened backup with its
// keys and timeline, a temporary directory, the progress display and the handling of Ctrl-C.

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cmd/cli/command.h"
#include "cmd/cli/progress.h"
#include "cmd/kvorumutl/commands/interrupt_watcher.h"
#include "cmd/kvorumutl/database/output_dirs.h"
#include "features/backup/restore/restore.h"

namespace kvorum::utl {

// Opens the backup at the command's URL, with the retries of an offline tool. `context` must
// outlive the store.
StatusOr<std::unique_ptr<backup::ObjectStore>> OpenBackupStore(const cli::Invocation& invocation,
                                                               const cli::CommandContext& context);

// Returns the timelines of a backup, oldest first, or only `wanted` unless that is empty. Returns
// NotFound, with the names of the others, if `wanted` does not exist.
StatusOr<std::vector<std::string>> SelectTimelines(backup::ObjectStore& store,
                                                   const std::string& wanted);

class BackupSession {
 public:
  // Both arguments must outlive this.
  BackupSession(const cli::Invocation& invocation, const cli::CommandContext& context)
      : invocation_(invocation), context_(context), created_(*context.env) {}

  // Opens the backup, and creates the temporary directory in --work-dir or else `default_parent`.
  Status Open(const std::string& default_parent);
  // The steps of Open, for a caller that chooses the timelines itself.
  Status LoadKeys();
  Status OpenStore();
  Status CreateTemporaryDir(const std::string& default_parent);

  // Returns a request without a point or an output. REQUIRES: Open has succeeded.
  backup::RestoreRequest NewRequest();
  const std::string& timeline() const { return timeline_; }
  backup::ObjectStore& store() { return *store_; }
  const backup::KeyRing& keys() const { return keys_; }
  const std::string& temporary_name() const { return temporary_name_; }
  const std::string& temporary_dir() const { return temporary_dir_; }
  // Erases the progress line.
  void EndProgress() { progress_.reset(); }
  // Returns the result of a command that has failed with `error`.
  cli::Ending Failure(const Status& error) const;

 private:
  Status ChooseTimeline();
  Status ShowProgress(const backup::RestoreProgress& progress);

  const cli::Invocation& invocation_;
  const cli::CommandContext& context_;
  std::unique_ptr<backup::ObjectStore> store_;
  std::optional<InterruptWatcher> interrupts_;  // Cancels `store_`, and outlives the cleanup.
  CreatedPaths created_;
  backup::KeyRing keys_;
  std::string timeline_;
  std::string temporary_name_;
  std::string temporary_dir_;
  std::optional<cli::Progress> progress_;
  backup::RestoreProgress shown_;
};

}  // namespace kvorum::utl
