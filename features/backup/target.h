#pragma once
// The continuous backup. Members upload base snapshots and segments of committed Raft entries to an
// object store, and a restore replays the segments on a base snapshot. The folders, from the lowest
// to the highest:
//
//   store/    Object stores: a directory or an S3 bucket.
//   format/   The names, encryption and contents of objects (format.md).
//   catalog/  The listing and the retention of a backup.
//   restore/  The replay, for kvorumutl and for the first start of a cluster.
//   upload/   The jobs of a running member.
//
// docs/design/backup.md gives the reasons for the design.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "features/backup/catalog/restore_points.h"
#include "features/backup/format/keys.h"
#include "features/backup/options.h"
#include "features/backup/store/object_store.h"

namespace kvorum::backup {

// The keys in use, which change with the key file (upload/key_guard.h). Thread-safe.
class SharedKeyRing {
 public:
  KeyRing Get() const {
    absl::MutexLock lock(&mutex_);
    return ring_;
  }
  void Set(KeyRing ring) {
    absl::MutexLock lock(&mutex_);
    ring_ = std::move(ring);
  }

 private:
  mutable absl::Mutex mutex_;
  KeyRing ring_ ABSL_GUARDED_BY(mutex_);
};

// Where and how one process writes its backup.
struct Target {
  std::unique_ptr<ObjectStore> store;
  // May be loaded late. Use it only after a listing of `store` has succeeded.
  mutable SharedKeyRing keys;
  std::function<StatusOr<KeyRing>()> reload_keys;  // Null without a key file, or for a pipe.
  Schedule schedule;
  RestorePointPolicy restore_points;
  std::vector<std::string> retired_keys;  // The IDs of keys that the backup may continue without.
};

}  // namespace kvorum::backup
