#pragma once
// Names, retention and compression of rotated log files (log_rotation.h). A backup of "etcd.log" is
// named like "etcd-2026-11-21T00-05-55.000.log", with ".gz" appended once it is compressed.

#include <cstdint>
#include <string>

#include "base/clock.h"
#include "base/status.h"

namespace kvorum::log {

struct Rotation {
  int64_t file_bytes_max = 100 << 20;
  int64_t age_days_max = 0;  // Maximum age of a backup; 0 is unlimited.
  int64_t backups_max = 0;   // Maximum number of backups; 0 is unlimited.
  bool local_time = false;   // Name backups by local time instead of UTC.
  bool compress = false;     // Compress backups with gzip.
};

// Returns the path of the backup that is rotated at `time`.
std::string BackupPath(const std::string& path, WallTime time, bool local_time);

// Deletes the backups of the log file `path` that exceed the age or count limit, and compresses the
// others if `rotation` says so. Continues after an error, and returns the first one.
Status PruneBackups(const std::string& path, const Rotation& rotation, WallTime now);

}  // namespace kvorum::log
