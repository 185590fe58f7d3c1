#include "cmd/kvorumutl/database/directory_lock.h"

#include <string>
#include <utility>

#include "base/strings.h"
#include "mvcc/backend/directory/store_dir.h"

namespace kvorum::utl {

StatusOr<DirectoryLock> LockForReading(Env& env, const server::DataPaths& paths, Duration timeout) {
  DirectoryLock locks;
  const auto take = [&](const std::string& path, FileLock::Kind kind) -> Status {
    StatusOr<std::unique_ptr<FileLock>> lock = FileLock::Take(path, kind, timeout, env);
    if (absl::IsNotFound(lock.status())) return absl::OkStatus();
    if (absl::IsDeadlineExceeded(lock.status())) {
      return absl::FailedPreconditionError(StrCat("a server or another kvorumutl is running on ",
                                                  paths.data, " and has locked ", path));
    }
    RETURN_IF_ERROR(lock.status());
    locks.push_back(*std::move(lock));
    return absl::OkStatus();
  };
  // The first use pins a directory, so these are used before any wait. They need not exist.
  for (const std::string& dir : {paths.wal, paths.snap}) env.Stat(dir).IgnoreError();
  // The holders are kvorum (server/datadir/data_lock.h), RocksDB and etcd, in this order.
  RETURN_IF_ERROR(take(JoinPath(paths.member, "LOCK"), FileLock::Kind::kSharedFcntl));
  if (const StatusOr<std::string> store = mvcc::CurrentStoreDir(env, paths.member); store.ok()) {
    RETURN_IF_ERROR(take(JoinPath(*store, "LOCK"), FileLock::Kind::kSharedFcntl));
  }
  RETURN_IF_ERROR(take(paths.etcd_database(), FileLock::Kind::kShared));
  return locks;
}

}  // namespace kvorum::utl
