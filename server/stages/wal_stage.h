#pragma once
// WalStage: the one writer of the raft log and of the snapshot files.
//
// Takes what the raft loop wants durable, in order; writes everything queued and syncs once for all
// of it, then acknowledges all of it. Writes that need no sync (a moved commit index alone) are
// acknowledged once the kernel has them. A snapshot of our own state is saved in the order that
// survives any crash: a hard state whose commit covers it, the `.snap` file, the record, and only
// then are older segments released. A snapshot from the leader likewise, but its store is built
// after that, from the database received with it.
//
// A write or sync that fails ends the process: what the disk holds is unknown from then on, and
// every promise made to clients and peers rests on it. A full disk does not: nothing is written
// before its room is reserved, and without room this stage waits, which to others is a disk that
// stands still (disk_health.h). Where a reservation does not hold (wal/wait_for_space.h), the stage
// blocks in the write until there is space.
//
// Threads: Push.. on any, the rest on the stage, or on its stand-in for a lone entry. Follows etcd
// server/etcdserver/raft.go and server/storage/storage.go; thesis 10.2.1.

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bounded_queue.h"
#include "base/clock.h"
#include "base/log_entry.h"
#include "base/notification.h"
#include "raft/raft.h"
#include "server/stages/stage.h"
#include "server/wait/log_timeline.h"
#include "wal/snap/snapshotter.h"
#include "wal/wal.h"

namespace kvorum::server {

class WalStage : public Stage {
 public:
  // More bytes than this waiting here, and the raft loop takes no proposals.
  static constexpr int64_t kQueueBytes = 64 << 20;
  // Between two attempts to prepare a segment on a full disk: each may take for a moment what room
  // there is.
  static constexpr Duration kPrepareInterval = std::chrono::seconds(10);
  // Between two attempts to write to one.
  static constexpr Duration kRoomInterval = std::chrono::milliseconds(500);
  // For how long the next segment's room is left to others.
  static constexpr Duration kYieldInterval = std::chrono::seconds(60);

  // The writes that one Ready, or several one after the other, ask for.
  struct Append {
    raft::SnapshotPtr snapshot;  // from the leader; replaces the log, the entries come behind it
    std::vector<LogEntry> entries;
    std::optional<HardState> hard_state;
    std::vector<raft::Message> messages;  // wait for the write
    std::vector<raft::AppendAck> acks;
  };
  // A snapshot of our own state, which the store has made durable already. `release_to`: the log
  // below is needed neither by the snapshot nor by the store. Dropped if there is a later one, of
  // the leader perhaps: flushes of the store take their time.
  struct LocalSnapshot {
    raftpb::Snapshot snapshot;
    Index release_to;
    // Called on the stage's thread once this one, or the leader's of the same index, is the last
    // that the log records. Not for want of room on the disk: the next one will do.
    std::function<void()> on_saved = {};
  };
  // Everything of one or more Appends is durable.
  struct Durable {
    std::vector<raft::SnapshotPtr> snapshots;
    std::vector<raft::AppendAck> acks;
    std::vector<raft::Message> messages;
  };
  struct Output {
    std::function<void(Durable)> on_durable;
  };

  // `hard_state`: the last one in the log. `output` is called on the stage's thread. `clock` and
  // `timeline`, which is told of each sync unless it is null, must outlive the stage.
  WalStage(std::unique_ptr<wal::Wal> wal, wal::snap::Snapshotter snapshotter, HardState hard_state,
           const Clock& clock, Output output, LogTimeline* timeline = nullptr);

  // kMayWait: a lone entry may be written by the thread of the caller's WakeupBatch.
  void Push(Append append, Wakeup wakeup = Wakeup::kNow);
  void Push(LocalSnapshot snapshot);
  // Whether the queue is beyond its bound, or what is in it waits for room on the disk.
  bool congested() const { return inbox_.cost() > kQueueBytes || waits_for_room_.load(); }
  // Bytes that the log can still take without more of the disk; what of that it could do without.
  uint64_t room_bytes() const { return room_bytes_.load(std::memory_order_relaxed); }
  uint64_t spare_bytes() const { return spare_bytes_.load(std::memory_order_relaxed); }
  // Returns true if WAL writes need free disk space despite preallocation. Any thread.
  bool writes_need_space() const { return writes_need_space_.load(std::memory_order_relaxed); }
  // Leaves those to others on the disk. Any thread.
  void YieldSpareBytes();

  bool Step(Wait wait) override;
  void Wake() override { inbox_.Wake(); }

  // Called at shutdown, from any thread. A write that is blocked by a full disk is abandoned,
  // together with everything queued after it; none of that is acknowledged.
  void StopWaitingForSpace() { stopping_.Notify(); }
  // After the last Step: syncs and closes the log.
  void Close();

 private:
  using Task = std::variant<Append, LocalSnapshot>;

  bool Work(std::vector<Task> tasks);
  void StandIn(std::vector<Task> tasks);
  // False, with nothing done, if there is no room for it.
  bool Take(Task& task, Durable* done);
  // Reserves what it will write, and writes the file of a received snapshot.
  bool MakeRoomFor(const Task& task);
  void Write(Append append, Durable* done);
  void Finish(Durable* done);
  void Save(const LocalSnapshot& own);
  void SaveReceived(const raft::Snapshot& snapshot);
  void PrepareNextSegment();
  void PublishRoom();
  void ReleaseSpareSegment();
  // Implements wal::WaitForSpace.
  bool WaitForSpace(const Status& error);
  // Updates waits_for_room_ and logs changes. `status` is OK if there is space.
  void ReportSpace(const Status& status);
  // Returns true for OK and false after the stage has abandoned a write. Other errors are fatal.
  bool CheckWrite(const Status& status, std::string_view doing) const;

  BoundedQueue<Task> inbox_;

  // The stage's alone.
  const std::unique_ptr<wal::Wal> wal_;
  wal::snap::Snapshotter snapshotter_;
  HardState hard_state_;       // last one written
  Index recorded_;             // of the last snapshot that was saved here
  TimePoint prepare_at_;       // not before; moved when there was no room
  std::vector<Task> waiting_;  // for room
  TimePoint retry_at_;         // them
  const Clock& clock_;
  const Output output_;
  LogTimeline* const timeline_;
  Index unsynced_;  // last entry written and not synced, for the timeline; 0: none
  TimePoint unsynced_since_;
  bool abandoned_ = false;  // see StopWaitingForSpace()

  Notification stopping_;
  std::atomic<bool> writes_need_space_ = false;
  std::atomic<bool> waits_for_room_ = false;
  std::atomic<bool> yield_wanted_ = false;
  std::atomic<uint64_t> room_bytes_ = wal::kSegmentBytes;
  std::atomic<uint64_t> spare_bytes_ = 0;
};

}  // namespace kvorum::server
