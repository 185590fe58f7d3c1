#include "utl/database/store_defrag.h"

#include <thread>

#include "base/strings.h"
#include "mvcc/store/compaction.h"
#include "utl/cli/progress.h"

namespace kvorum::utl {
namespace {

using Step = mvcc::Compactor::Progress;

// RocksDB's lock file, which is locked while the store is open.
constexpr std::string_view kLockFile = "LOCK";
constexpr Duration kFilesInterval = std::chrono::milliseconds(10);

// Waits until no process has the store open.
Status AwaitUnused(const std::string& directory, Duration timeout, const CommandContext& context) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file,
                   context.env->Open(JoinPath(directory, kLockFile), OpenMode::kReadWrite));
  // Uses the real clock rather than the injected one, as FileLock does.
  const TimePoint deadline = SystemClock().Now() + timeout;
  for (;;) {
    const Status locked = file->TryLock();
    if (!absl::IsFailedPrecondition(locked)) return locked.ok() ? file->Unlock() : locked;
    if (timeout != Duration(0) && SystemClock().Now() >= deadline) {
      return absl::FailedPreconditionError("failed to open database: timeout");
    }
    constexpr Duration kRetryInterval = std::chrono::milliseconds(50);
    std::this_thread::sleep_for(kRetryInterval);
  }
}

// Commits without changing the applied index or term.
Status CommitInPlace(mvcc::Store& store) {
  const mvcc::CommitPosition at = store.opened_at();
  return store.Commit({.index = at.index, .term = at.term});
}

Status FinishCompactions(mvcc::Store& store, mvcc::Compactor& compactor, Progress& progress) {
  for (;;) {
    progress.Add(0);
    ASSIGN_OR_RETURN(const Step step, compactor.Step());
    switch (step) {
      case Step::kIdle:
        return absl::OkStatus();
      case Step::kWaitCommit:
        RETURN_IF_ERROR(CommitInPlace(store));
        break;
      case Step::kWaitDurable:
        RETURN_IF_ERROR(store.backend().Flush());
        break;
      case Step::kWaitReaders:
      case Step::kWaitFiles:
        std::this_thread::sleep_for(kFilesInterval);
        break;
      case Step::kMore:
        break;
    }
  }
}

}  // namespace

StatusOr<std::unique_ptr<mvcc::Store>> OpenOfflineStore(const std::string& directory,
                                                        Duration timeout,
                                                        const CommandContext& context) {
  RETURN_IF_ERROR(AwaitUnused(directory, timeout, context));
  ASSIGN_OR_RETURN(std::unique_ptr<mvcc::Backend> backend,
                   mvcc::OpenBackend({.env = context.env, .directory = directory}));
  return mvcc::Store::Open(std::move(backend), {});
}

Status DefragmentStore(mvcc::Store& store, const CommandContext& context) {
  Progress progress(context, "defragmenting", 0);
  mvcc::Compactor compactor(store, *context.clock);
  RETURN_IF_ERROR(FinishCompactions(store, compactor, progress));
  for (;;) {
    ASSIGN_OR_RETURN(const Step step, compactor.DefragmentStep());
    if (step == Step::kIdle) break;
    if (step == Step::kWaitFiles) std::this_thread::sleep_for(kFilesInterval);
    progress.Add(0);
  }
  RETURN_IF_ERROR(CommitInPlace(store));
  return store.backend().Flush();
}

}  // namespace kvorum::utl
