#pragma once
// Restores a point of a continuous backup. It builds a RocksDB backend from a base snapshot,
// replays the segments through the apply code of a member, and writes the result as an etcd
// snapshot file or keeps that backend.
//
// A missing, modified or conflicting object fails the restore with an error that names it, unless
// another segment or an older base snapshot replaces an unreadable one. The result never silently
// stops short of the requested point: OutOfRange means that the backup does not hold the point.
// A restore also fails if two objects belong to different histories, or if the recorded times do
// not determine the state at the requested time.
//
// A revision or time that no chain holds comes from a restore point that has exactly that state.
//
// Memory use is that of a member's key index and caches, and a few segments. All functions block,
// and start no thread unless `parallel_reads` is set.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/status.h"
#include "features/backup/format/keys.h"
#include "features/backup/format/names.h"
#include "features/backup/store/object_store.h"

namespace kvorum::mvcc {
class Store;
}  // namespace kvorum::mvcc

namespace kvorum::backup {

// At most one field is set. With none, the point is the end of the timeline's newest chain, and
// segments beyond that end are an error.
struct RestorePoint {
  std::optional<Revision> revision;  // Right after the entry that created this revision.
  std::optional<Timestamp> time;     // After the last entry whose recorded time is not later.
  std::optional<Index> index;        // Right after this entry.
};

struct RestoreProgress {
  enum class Phase { kDownload, kImport, kReplay, kExport };
  Phase phase = Phase::kDownload;
  uint64_t done = 0;   // Entries in kReplay, and bytes otherwise.
  uint64_t total = 0;  // 0 if it is unknown.
};

// The value of RestoreRequest::parallel_reads for a real target.
inline constexpr size_t kParallelSegmentReads = 16;

struct RestoreRequest {
  // These must be set, and outlive the call.
  Env* env = nullptr;
  const Clock* clock = nullptr;
  ObjectStore* store = nullptr;
  const KeyRing* keys = nullptr;

  std::string timeline;
  RestorePoint point;
  // A directory for temporary files, which must not exist. It is removed at the end.
  std::string work_dir;
  // The snapshot file to create, with its SHA-256 appended. It must not exist, and it appears whole
  // or not at all. If empty, nothing is written.
  std::string output;
  // If set, the replay starts from this base snapshot instead of the newest suitable one.
  std::optional<BaseName> base;
  // If set, the replay compares each recorded hash that it passes, and fails on a mismatch.
  // Otherwise it compares only the newest one, and warns of a mismatch.
  bool check_hashes = false;
  // Optional. An error cancels the restore.
  std::function<Status(const RestoreProgress&)> on_progress;
  // Optional. Receives each problem that does not fail the restore.
  std::function<void(const std::string&)> on_warning;
  // If above 1, that many threads read segments ahead, which hides the latency of the target.
  size_t parallel_reads = 1;
  // If not 0, the caches and the reads ahead shrink as under a member's --memory-limit-bytes.
  int64_t memory_limit_bytes = 0;
  // If set, the output omits the alarms, and each causes a warning.
  bool clear_alarms = false;
  // Optional. Receives the restored state before the work directory is removed. An error fails the
  // restore.
  std::function<Status(const mvcc::Store&)> on_restored;
  // If set, the RocksDB backend is moved to this path, on the file system of `work_dir`. It has no
  // owner and no applied index (server/bootstrap/prebuilt_backend.h). It excludes `output`.
  std::string backend_output;
};

struct Restored {
  BaseName base;
  Index index;  // The last entry that the result includes.
  Revision revision;
  Timestamp time;
  uint64_t hashes_checked = 0;
  std::optional<Timestamp> next_time;  // The time of the entry at which a restore by time stopped.
};

StatusOr<Restored> Restore(const RestoreRequest& request);

}  // namespace kvorum::backup
