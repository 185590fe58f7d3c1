#include "cmd/kvorumutl/database/store_defrag.h"

#include <absl/strings/ascii.h>

#include <thread>

#include "base/files/durable_dirs.h"
#include "base/strings.h"
#include "cmd/cli/progress.h"
#include "mvcc/backend/files/torn_manifest.h"
#include "mvcc/store/compaction.h"
#include "server/bootstrap/open_store.h"
#include "wal/inspect.h"

namespace kvorum::utl {
namespace {

using Step = mvcc::Compactor::Progress;

// RocksDB's lock file, which is locked while the store is open.
constexpr std::string_view kLockFile = "LOCK";
constexpr Duration kFilesInterval = std::chrono::milliseconds(10);

// Waits until no process has the store open.
Status AwaitUnused(const std::string& directory, Duration timeout,
                   const cli::CommandContext& context) {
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

constexpr char kStartOrCheck[] =
    ". Start kvorum on this directory and stop it, or run `kvorumutl check`";

// Only the WAL can show whether an ignored record had been synced, and it may be in a directory
// that this command does not know.
Status CheckManifestIsNotTorn(Env& env, const std::string& directory) {
  std::string name = env.ReadFile(JoinPath(directory, "CURRENT")).value_or("");
  absl::StripTrailingAsciiWhitespace(&name);
  const std::string path = JoinPath(directory, name);
  // Opening the backend reports a file that cannot be read.
  if (!mvcc::FindTornManifestRecord(env.ReadFile(path).value_or(""))) return absl::OkStatus();
  return absl::DataLossError(StrCat(path, " ends with a torn or damaged record", kStartOrCheck));
}

// Detects a MANIFEST that has lost whole records, if the WAL is in its default directory.
Status CheckBackendReachesWal(Env& env, const std::string& directory) {
  const StatusOr<wal::Inspection> log = wal::Inspect(env, JoinPath(ParentDir(directory), "wal"));
  if (!log.ok()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::unique_ptr<mvcc::Backend> backend,
                   mvcc::OpenBackend({.env = &env, .directory = directory, .read_only = true}));
  ASSIGN_OR_RETURN(const raft::EntryId applied, server::AppliedTo(*backend));
  if (applied.index >= log->start.index) return absl::OkStatus();
  return absl::DataLossError(StrCat(directory, " has applied entry ", applied.index.value(),
                                    ", but the WAL begins only after entry ",
                                    log->start.index.value(), kStartOrCheck));
}

// Commits without changing the applied index or term.
Status CommitInPlace(mvcc::Store& store) {
  const mvcc::CommitPosition at = store.opened_at();
  return store.Commit({.index = at.index, .term = at.term});
}

Status FinishCompactions(mvcc::Store& store, mvcc::Compactor& compactor, cli::Progress& progress) {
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
                                                        const cli::CommandContext& context) {
  RETURN_IF_ERROR(AwaitUnused(directory, timeout, context));
  // A writable open deletes the SST files that the MANIFEST does not list. If the MANIFEST is
  // damaged, they may be the only copy of acknowledged writes.
  RETURN_IF_ERROR(CheckManifestIsNotTorn(*context.env, directory));
  RETURN_IF_ERROR(CheckBackendReachesWal(*context.env, directory));
  ASSIGN_OR_RETURN(std::unique_ptr<mvcc::Backend> backend,
                   mvcc::OpenBackend({.env = context.env, .directory = directory}));
  return mvcc::Store::Open(std::move(backend), {});
}

Status DefragmentStore(mvcc::Store& store, const cli::CommandContext& context) {
  cli::Progress progress(context, "defragmenting", 0);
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
