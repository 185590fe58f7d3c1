#include "server/datadir/data_lock.h"

#include <thread>

#include "base/clock.h"
#include "base/files/durable_dirs.h"
#include "base/log/log.h"
#include "mvcc/backend/directory/store_dir.h"

namespace kvorum::server {
namespace {

// The name of both our lock file in member/ and RocksDB's lock file in the backend's directory.
constexpr std::string_view kLockFileName = "LOCK";
constexpr Duration kRetryLockInterval = std::chrono::milliseconds(50);
constexpr Duration kLogInterval = std::chrono::minutes(1);

StatusOr<std::unique_ptr<File>> LockFile(Env& env, const DataPaths& paths, const std::string& dir) {
  ASSIGN_OR_RETURN(auto file, env.Open(JoinPath(dir, kLockFileName), OpenMode::kCreate));
  const TimePoint began = SystemClock().Now();
  for (TimePoint next_log = began;;) {
    const Status locked = file->TryLock();
    if (locked.ok()) return file;
    if (!absl::IsFailedPrecondition(locked)) return locked;
    const TimePoint now = SystemClock().Now();
    if (now >= next_log) {
      LOG_WARN("data directory is in use by another process; waiting for it to exit",
               {"data-dir", paths.data}, {"locked", dir}, {"took", now - began});
      next_log = now + kLogInterval;
    }
    std::this_thread::sleep_for(kRetryLockInterval);
  }
}

}  // namespace

StatusOr<std::unique_ptr<File>> LockData(Env& env, const DataPaths& paths) {
  RETURN_IF_ERROR(CreateDurableDirs(env, paths.member), "cannot access data directory");
  // The first use pins a directory, so these are used before any wait. They need not exist yet.
  for (const std::string& dir : {paths.wal, paths.snap}) env.Stat(dir).IgnoreError();
  ASSIGN_OR_RETURN(auto lock, LockFile(env, paths, paths.member));
  const StatusOr<std::string> store = mvcc::CurrentStoreDir(env, paths.member);
  // This lock is released immediately, because RocksDB acquires it itself.
  if (store.ok() && env.Exists(*store)) RETURN_IF_ERROR(LockFile(env, paths, *store).status());
  return lock;
}

}  // namespace kvorum::server
