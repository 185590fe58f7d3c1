#pragma once
// DiskRoom: keeps back the room that it takes to make room.
//
// A compaction is logged, applied and written out before it frees anything. On a disk that is full
// to the last byte none of that can be done, and an operator could not get out without deleting
// files. So while little is left, requests that add to the store are refused, as with a quota that
// is used up; compactions and deletions go on. Other programs can fill the disk all the same: then
// the raft log lends the store what it has reserved for its next segment.
//
// The log says when requests are refused and when they are taken again, and how much room that
// takes; so does Maintenance.Status in between. The refusals themselves have etcd's text for a full
// database, by which clients know it.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/env.h"
#include "server/bootstrap/data_paths.h"
#include "server/stages/disk_usage.h"
#include "server/stages/wal_stage.h"
#include "server/store_slot.h"

namespace kvorum::server {

class DiskRoom {
 public:
  // Of the disk, beyond what is still to be written out, and of the log's present segment.
  static constexpr int64_t kKeptBytes = 16 << 20;
  static constexpr uint64_t kKeptLogBytes = 4 << 20;
  static constexpr Duration kInterval = std::chrono::milliseconds(100);
  // Taken in since the last look: then the next is due, too.
  static constexpr int64_t kLookBytes = 1 << 20;

  struct Options {
    Env* env = nullptr;
    DataPaths paths;
    const StoreSlot* store = nullptr;
    const Clock* clock = nullptr;
    WalStage* log = nullptr;
    // Has the store written out soon.
    std::function<void()> flush;
  };
  // Everything that the options point to must outlive this.
  explicit DiskRoom(Options options) : options_(std::move(options)) {}

  // Whether a client's request with this SpaceCost has to wait for more room. Looks at the disk now
  // and then. Any thread.
  bool Refuses(int64_t cost);
  // Looks at the disk if that is due, for times when nobody writes. Any thread.
  void Refresh();
  // Says how much is free, and how much has to be until requests are taken again; empty while they
  // are. Any thread.
  std::string Shortage() const;
  // The store lacks room now. Any thread.
  void MakeRoom();
  // The job that looks at the disk for the log and for metrics; it may block.
  TimePoint Step(TimePoint now);
  const DiskUsage& usage() const { return usage_; }

 private:
  // Of the disk that has too little.
  struct Lack {
    bool low = false;
    std::string directory;
    uint64_t free_bytes = 0;
    uint64_t needed_bytes = 0;
  };
  void Look();
  Lack Measure(int64_t left);
  // For a WAL that has a file system of its own, on which preallocation does not cover writes.
  Lack MeasureWalDisk();

  const Options options_;
  // The flags do not tell: --wal-dir may be on the backend's file system, and member/wal may be a
  // mount point or a symbolic link.
  const bool log_shares_disk_ =
      OnSameFileSystem(*options_.env, options_.paths.wal, options_.paths.member);
  // The directory that messages name for the backend's file system.
  const std::string store_directory_ =
      OnSameFileSystem(*options_.env, options_.paths.data, options_.paths.member)
          ? options_.paths.data
          : options_.paths.member;
  std::atomic<int64_t> look_at_ = 0;  // not before
  std::atomic<int64_t> unseen_ = 0;   // bytes let in since the last look
  std::atomic<bool> low_ = false;
  mutable absl::Mutex mutex_;
  Lack lack_ ABSL_GUARDED_BY(mutex_);
  DiskUsage usage_{*options_.env, options_.paths};
};

}  // namespace kvorum::server
