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

#include <memory>
#include <string>
#include <vector>

#include "features/backup/format/keys.h"
#include "features/backup/options.h"
#include "features/backup/store/object_store.h"

namespace kvorum::backup {

// Where and how one process writes its backup.
struct Target {
  std::unique_ptr<ObjectStore> store;
  KeyRing keys;  // May be loaded late. Use it only after a listing of `store` has succeeded.
  Schedule schedule;
  std::vector<std::string> retired_keys;  // The IDs of keys that the backup may continue without.
};

}  // namespace kvorum::backup
