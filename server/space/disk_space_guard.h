#pragma once
// DiskSpaceGuard reserves enough disk space to run a compaction.
//
// A compaction must be written to the WAL, applied and flushed before it frees anything. None of
// that works on a completely full disk, and an operator could then recover only by deleting files.
// So while free space is low, requests that grow the store are rejected, as when the quota is
// exceeded; compactions and deletions continue. If another program fills the disk anyway, the WAL
// releases its preallocated next segment for the store to use.
//
// The server log reports when rejections start and stop and how much space is needed, and
// Maintenance.Status reports the shortage while it lasts. Rejected requests get etcd's error for a
// full database, which clients recognize.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/files/env.h"
#include "server/datadir/data_paths.h"
#include "server/space/disk_usage.h"
#include "server/stages/job_stage.h"
#include "server/stages/wal_stage.h"
#include "server/state/store_slot.h"

namespace kvorum::server {

class DiskSpaceGuard final : public Job {
 public:
  // The free space required in addition to the size of the unflushed memtables.
  static constexpr int64_t kReservedBytes = 16 << 20;
  // The unused space required in the WAL's preallocated segments.
  static constexpr uint64_t kReservedWalBytes = 4 << 20;
  // Interval between checks of the free space.
  static constexpr Duration kInterval = std::chrono::milliseconds(100);
  // Free space is rechecked after admitting this many bytes, even within kInterval.
  static constexpr int64_t kRecheckBytes = 1 << 20;

  struct Options {
    Env* env = nullptr;
    DataPaths paths;
    const StoreSlot* store = nullptr;
    const Clock* clock = nullptr;
    WalStage* log = nullptr;
    uint64_t segment_bytes = wal::kSegmentBytes;
    // Called when rejections start. Flushing the memtables and purging the WAL may end them.
    std::function<void()> on_low;
  };
  // Everything that the options point to must outlive this.
  explicit DiskSpaceGuard(Options options) : options_(std::move(options)) {}

  // Returns true if a client request that adds `cost` bytes (SpaceCost) must be rejected for lack
  // of disk space. Rechecks the free space when due. Thread-safe.
  bool Refuses(int64_t cost);
  // Returns the result of the latest check. Thread-safe.
  bool low() const { return low_.load(std::memory_order_relaxed); }
  // Rechecks the free space if kInterval has passed, for periods without writes. Thread-safe.
  void Refresh();
  // Returns a message with the free and the required space, or "" if requests are being accepted.
  // Thread-safe.
  std::string Shortage() const;
  // Returns the size of the entries that the WAL can store even if its disk now fills up. Does no
  // I/O. Thread-safe.
  uint64_t AssuredWalBytes() const;
  // Returns true if the WAL has preallocated its next segment, or can do so with `free_bytes` on
  // its file system. Does no I/O. Thread-safe.
  bool NextSegmentFits(uint64_t free_bytes) const;
  // Makes the WAL release its spare segment if it shares the store's disk. Thread-safe.
  void ReclaimSpace();
  // The periodic job that checks the disk for the server log and for metrics. It may block.
  TimePoint Step(TimePoint now) override;
  // Like Refresh, and also updates the free space that usage() reports. It may block. Thread-safe.
  void RefreshAll();
  const DiskUsage& usage() const { return usage_; }

 private:
  // Describes the disk that is short of space.
  struct Deficit {
    bool low = false;
    std::string directory;
    uint64_t free_bytes = 0;
    uint64_t needed_bytes = 0;
    bool out_of_inodes = false;
  };
  // Calls Update, unless another thread is doing so.
  void Check();
  void Update();
  // `left` is the result of Backend::BytesLeft: the free bytes after a flush of the memtables.
  Deficit Measure(int64_t left);
  // Checks a separate WAL file system on which even writes to a preallocated file need space.
  Deficit MeasureWalDisk();

  const Options options_;
  // This cannot be derived from the flags: --wal-dir may be on the backend's file system, and
  // member/wal may be a mount point or a symbolic link.
  const bool wal_shares_disk_ =
      OnSameFileSystem(*options_.env, options_.paths.wal, options_.paths.member);
  // The directory that messages name for the backend's file system.
  const std::string store_directory_ =
      OnSameFileSystem(*options_.env, options_.paths.data, options_.paths.member)
          ? options_.paths.data
          : options_.paths.member;
  std::atomic<int64_t> next_check_ = 0;            // Earliest time of the next periodic check.
  std::atomic<int64_t> admitted_since_check_ = 0;  // Bytes admitted since the last check.
  std::atomic<bool> low_ = false;
  std::atomic<bool> wal_disk_has_space_ = false;  // Whether another segment would fit.
  std::atomic<bool> checking_ = false;
  mutable absl::Mutex mutex_;
  Deficit lack_ ABSL_GUARDED_BY(mutex_);
  DiskUsage usage_{*options_.env, options_.paths};
};

}  // namespace kvorum::server
