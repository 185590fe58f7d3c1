#pragma once
// WalStage is the only writer of the WAL and the snapshot files.
//
// It implements group commit: it writes everything that the raft loop has queued, in order, syncs
// once and then acknowledges all of it. Writes that need no sync (only the commit index moved) are
// acknowledged once the kernel has them. A local snapshot is saved in a crash-safe order: a hard
// state whose commit index covers it, the `.snap` file, the WAL record, and only then the release
// of older segments. A snapshot from the leader is saved likewise, but its store is built
// afterwards, from the database received with it.
//
// A failed write or sync is fatal, because the disk's contents are then unknown and every guarantee
// to clients and peers depends on them. A full disk is not fatal. Space is reserved before each
// write, and the stage waits if that fails, which the raft loop sees as a disk stall
// (disk_health.h). On file systems where a reservation does not hold (wal/wait_for_space.h), the
// stage blocks in the write until there is space.
//
// Push is thread-safe. Unless noted, the rest runs on the stage's thread. Follows etcd
// server/etcdserver/raft.go and server/storage/storage.go, and section 10.2.1 of the Raft thesis.

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "base/clock.h"
#include "base/raft_entry.h"
#include "base/threads/bounded_queue.h"
#include "base/threads/notification.h"
#include "raft/raft.h"
#include "server/io_activity.h"
#include "server/stages/stage.h"
#include "server/state/wal_progress.h"
#include "server/wait/log_timeline.h"
#include "wal/snap/snapshotter.h"
#include "wal/wal.h"

namespace kvorum::server {

class WalStage : public Stage {
 public:
  // The raft loop stops proposing while more than this many bytes are queued.
  static constexpr int64_t kQueueBytes = 64 << 20;
  // Interval between attempts to preallocate a segment on a full disk. Each attempt may briefly
  // consume all remaining space.
  static constexpr Duration kPrepareInterval = std::chrono::seconds(10);
  // Interval between attempts to write to a full disk.
  static constexpr Duration kFreeSpaceRetryInterval = std::chrono::milliseconds(500);
  // After releasing the spare segment, the stage waits this long before it preallocates another.
  static constexpr Duration kYieldInterval = std::chrono::seconds(60);

  // The writes requested by one Ready, or by several consecutive ones.
  struct Append {
    raft::SnapshotPtr snapshot;  // From the leader. Replaces the log; `entries` follow it.
    std::vector<LogEntry> entries;
    std::optional<HardState> hard_state;
    std::vector<raft::Message> messages;  // To be sent once the write is durable.
    std::vector<raft::AppendAck> acks;
    // Entries that may be applied only once the commit index is durable. They cause a sync.
    std::vector<LogEntry> committed;
  };
  // A snapshot of this member's state, which is already durable in the store. Recording it unlocks
  // the earlier segments. It is dropped if a later snapshot, possibly from the leader, was recorded
  // while the store was flushing.
  struct LocalSnapshot {
    raftpb::Snapshot snapshot;
    // Called on the stage's thread once this snapshot, or the leader's at the same index, is the
    // latest in the WAL. Not called if the disk is full, in which case the snapshot is skipped.
    std::function<void()> on_saved = {};
  };
  // Reports that one or more Appends are durable.
  struct Durable {
    std::vector<raft::SnapshotPtr> snapshots;
    std::vector<raft::AppendAck> acks;
    std::vector<raft::Message> messages;
    std::vector<LogEntry> committed;  // These precede `snapshots` in the log.
  };
  struct Output {
    std::function<void(Durable)> on_durable;
    // Signals that segments were unlocked, or that a new one has taken or needs disk space.
    std::function<void()> on_segments_changed = [] {};
    // Returns false if the member has lost its permission to change the WAL's directory.
    std::function<bool()> has_directory_access = [] { return true; };
  };

  // `hard_state` is the last one in the WAL. `output` is called on the stage's thread. `timeline`
  // records each sync and may be null. It, `clock` and `progress` must outlive the stage.
  WalStage(std::unique_ptr<wal::Wal> wal, wal::snap::Snapshotter snapshotter, HardState hard_state,
           const Clock& clock, WalProgress* progress, Output output,
           LogTimeline* timeline = nullptr);

  void Push(Append append);
  void Push(LocalSnapshot snapshot);
  // Returns true if the queue is over its limit or the stage is waiting for disk space.
  bool congested() const { return inbox_.cost() > kQueueBytes || waits_for_space_.load(); }
  // free_bytes is what the WAL can still write without allocating more disk space. spare_bytes is
  // the part of that which it could release: the preallocated next segment.
  uint64_t free_bytes() const { return free_bytes_.load(std::memory_order_relaxed); }
  uint64_t spare_bytes() const { return spare_bytes_.load(std::memory_order_relaxed); }
  // Returns true if WAL writes need free disk space despite preallocation. Any thread.
  bool writes_need_space() const { return writes_need_space_.load(std::memory_order_relaxed); }
  // Covers the time in which the stage waits for the disk, but not for free space. Any thread.
  const IoActivity& activity() const { return activity_; }
  // Returns true while the stage waits for free space. Any thread.
  bool waits_for_space() const { return waits_for_space_.load(); }
  // Returns the sequence number of the oldest segment that a start needs. Any thread.
  uint64_t first_locked_segment() const { return first_locked_segment_.load(); }
  // Makes the stage release the spare segment for other users of the disk. Thread-safe.
  void YieldSpareBytes();

  bool Step(Wait wait) override;
  void Wake() override { inbox_.Wake(); }

  // Called at shutdown, from any thread. A write that is blocked by a full disk is abandoned,
  // together with everything queued after it; none of that is acknowledged.
  void StopWaitingForSpace() { stopping_.Notify(); }
  // Syncs and closes the WAL. Call it after the last Step.
  void Close();

 private:
  using Task = std::variant<Append, LocalSnapshot>;

  // Executes the tasks that fit on the disk. Returns the result of Step.
  bool Work(std::vector<Task> tasks);
  // Executes `task`. Returns false, without executing it, if there is not enough disk space.
  bool Take(Task& task, Durable* done);
  // Saves the local snapshots in `waiting_` out of turn, because they free disk space.
  void SaveWaitingSnapshots();
  // Reserves WAL space for `task`, and writes the `.snap` file of a received snapshot.
  bool EnsureSpaceFor(const Task& task);
  void Write(Append append, Durable* done);
  void WriteEntriesAndState(const Append& append);
  void Finish(Durable* done);
  void Save(const LocalSnapshot& own);
  void SaveReceived(const raft::Snapshot& snapshot);
  // Unlocks the segments before the snapshot at `index`, whose record must be durable.
  void UnlockBefore(Index index);
  void PrepareNextSegment();
  void PublishFreeBytes();
  // Returns false, and keeps the segment, if the stage has no access to its directory.
  bool ReleaseSpareSegment();
  // Implements wal::WaitForSpace.
  bool WaitForSpace(const Status& error);
  // Updates waits_for_space_ and logs changes. `status` is OK if there is space.
  void ReportSpace(const Status& status);
  // Returns true for OK and false after the stage has abandoned a write. Other errors are fatal.
  bool CheckWrite(const Status& status, std::string_view doing) const;
  void OrDie(const Status& status, std::string_view doing) const;

  BoundedQueue<Task> inbox_;

  // Accessed only by the stage.
  const std::unique_ptr<wal::Wal> wal_;
  wal::snap::Snapshotter snapshotter_;
  HardState hard_state_;       // The last one written.
  Index recorded_;             // Index of the last snapshot that this stage saved.
  TimePoint prepare_at_;       // Earliest time for the next segment preallocation.
  std::vector<Task> waiting_;  // Tasks that wait for disk space.
  TimePoint retry_at_;         // When to retry `waiting_`.
  const Clock& clock_;
  WalProgress& progress_;
  const Output output_;
  LogTimeline* const timeline_;
  Index unsynced_;            // The end of the log if it has changed since the last Finish, or 0.
  TimePoint unsynced_since_;  // Set only for the timeline.
  bool abandoned_ = false;    // See StopWaitingForSpace().

  Notification stopping_;
  IoActivity activity_;
  std::atomic<bool> writes_need_space_ = false;
  std::atomic<bool> waits_for_space_ = false;
  std::atomic<bool> yield_wanted_ = false;
  std::atomic<uint64_t> free_bytes_ = wal::kSegmentBytes;
  std::atomic<uint64_t> spare_bytes_ = 0;
  std::atomic<uint64_t> first_locked_segment_ = 0;
};

}  // namespace kvorum::server
