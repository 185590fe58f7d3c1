#pragma once
// DiskUsage exports this member's used and free disk space as metrics. The database size is no
// substitute: the WAL may retain 2 GiB for followers next to a database of a few megabytes.
//
//   kvorum_disk_used_bytes{part="wal|snap|store"}
//   kvorum_disk_free_bytes{part="data|wal|snap"}
//   kvorum_disk_free_inodes{part="data|wal|snap"}
//
// Free space is reported for "snap" only if member/snap has a file system of its own, and not at
// all for a file system without a capacity. The same holds for inodes.
//
// A scrape returns the last measurement, so it never blocks on a stalled disk.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/metrics/metrics.h"
#include "server/datadir/data_paths.h"

namespace kvorum::server {

class DiskUsage {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(10);

  // With fewer free inodes, a flush or a new WAL segment may fail. The health rules agree.
  static constexpr uint64_t kInodesExhausted = 16;

  // `env` must outlive this.
  DiskUsage(Env& env, DataPaths paths) : env_(env), paths_(std::move(paths)) {}

  // Measures the disk. It may block, because it stats each file (a few microseconds per file).
  TimePoint Step(TimePoint now);
  // Measures only the free space and inodes. It may block. Thread-safe.
  void MeasureFree();
  // Adds the last measurement to `samples`, or nothing before the first Step. Thread-safe.
  void Collect(metrics::Samples* samples) const;
  // Returns the free space of each part at the last measurement. Thread-safe.
  std::map<std::string, uint64_t> free_bytes() const;
  std::map<std::string, uint64_t> free_inodes() const;

 private:
  using Deps = std::map<std::string, uint64_t>;

  uint64_t BytesBelow(const std::string& dir) const;
  Deps Used() const;

  Env& env_;
  const DataPaths paths_;
  mutable absl::Mutex mutex_;
  Deps used_ ABSL_GUARDED_BY(mutex_);
  Deps free_ ABSL_GUARDED_BY(mutex_);
  Deps free_inodes_ ABSL_GUARDED_BY(mutex_);
  std::atomic<bool> out_of_inodes_ = false;
};

}  // namespace kvorum::server
