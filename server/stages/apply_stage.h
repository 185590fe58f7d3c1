#pragma once
// ApplyStage: the one writer of the replicated state. Takes committed entries in index order, none
// beyond what this member's own log holds durably; applies everything queued and commits it to the
// store as one write, which also carries the index. Only then are calls answered, reads released
// and raft told.
//
// A full disk stops it, not the process: the same batch is tried again until there is room, so
// nothing is skipped, and all calls that wait are told meanwhile. A snapshot from the leader is
// tried again likewise; one that comes behind a batch without room takes its place, since it holds
// the batch and may bring the room. Any other failure of the store ends the process.
//
// Threads: Push, RequestCommit, OnFlushed and the accessors on any, the rest on the stage. While
// that is idle, a thread that may block can apply a lone entry in its place (bounded_queue.h).
// Follows etcd server/etcdserver/server.go applyAll.

#include <atomic>
#include <functional>
#include <variant>
#include <vector>

#include "base/bounded_queue.h"
#include "base/clock.h"
#include "base/log_entry.h"
#include "raft/types.h"
#include "server/apply/entry_applier.h"
#include "server/apply/trace_log.h"
#include "server/stages/local_snapshot.h"
#include "server/stages/stage.h"
#include "server/store_slot.h"
#include "server/wait/read_index.h"
#include "server/wait/wait_list.h"

namespace kvorum::server {

class ApplyStage : public Stage {
 public:
  // Between two attempts to commit to a full disk.
  static constexpr Duration kRetryInterval = std::chrono::milliseconds(100);

  // All pointers must outlive the stage.
  struct Options {
    StoreSlot* store = nullptr;
    Applier* applier = nullptr;  // of requests
    Membership* membership = nullptr;
    LocalSnapshots* snapshots = nullptr;
    WaitList* wait_list = nullptr;
    ReadIndexQueue* read_index = nullptr;
    Clock* clock = nullptr;
    // An entry that takes longer is worth a line in the log.
    Duration expected_duration = std::chrono::milliseconds(100);
  };
  // Called on the stage's thread or its stand-in's; must not block.
  struct Output {
    std::function<void(Index, raftpb::ConfChange)> on_conf_change;
    std::function<void(Index)> on_applied;
    std::function<void(Term)> on_term_started;
    // There is something for the compactor.
    std::function<void()> on_compaction;
    // Replaces the store by the database received for this snapshot, which stands at its index, and
    // all that is made of it. May take long. To be called again later if it is ResourceExhausted,
    // no room, or Unavailable, not yet; there are no other errors.
    std::function<Status(const raft::SnapshotPtr&)> install;
    // The store's disk is full: whoever can do without some of it leaves it to the store.
    std::function<void()> make_room;
    // This member is out of space; the calls with these ids wait for the alarm.
    std::function<void(std::vector<uint64_t>)> raise_no_space;
  };

  ApplyStage(Options options, Output output);

  // kMayWait: a lone entry may be applied by the thread of the caller's WakeupBatch.
  void Push(std::vector<LogEntry> entries, Wakeup wakeup = Wakeup::kNow);
  // A snapshot from the leader, durable in the log, takes the place of everything applied so far.
  void Push(raft::SnapshotPtr snapshot);
  // Makes a commit even if there is nothing to apply, for rows that others left in the batch.
  void RequestCommit();
  void OnFlushed();

  bool Step(Wait wait) override;
  void Wake() override { inbox_.Wake(); }

  // Of the last entry applied and committed to the store.
  Index applied() const { return Index(applied_.load(std::memory_order_acquire)); }
  // Since the last try to commit. Nothing is applied until this passes.
  bool disk_full() const { return disk_full_.load(std::memory_order_relaxed); }
  Term term() const { return Term(term_.load(std::memory_order_relaxed)); }

 private:
  struct CommitRequest {};
  struct Flushed {};
  using Task = std::variant<std::vector<LogEntry>, raft::SnapshotPtr, CommitRequest, Flushed>;

  bool Work(std::vector<Task> tasks);
  void StandIn(std::vector<Task> tasks);
  void Take(std::vector<LogEntry>& entries);
  void Take(raft::SnapshotPtr& snapshot);
  void Take(CommitRequest&) { commit_wanted_ = true; }
  void Take(Flushed&) { options_.snapshots->OnFlushed(); }
  void TryAgain();
  void SkipToSnapshot();
  void Commit();
  void Finish();
  void AnswerNoSpace();
  void HoldUp(const Status& status);
  void GoOn();
  TimePoint WakeAt() const { return held_up_ ? retry_at_ : TimePoint::max(); }

  const Options options_;
  const Output output_;
  EntryApplier entries_;

  // Unbounded here: the raft loop hands out only so many bytes before it hears OnApplied.
  BoundedQueue<Task> inbox_;

  // The stage's alone.
  bool held_up_ = false;          // by a batch or a snapshot that is to be tried again
  raft::SnapshotPtr installing_;  // null: it is a batch
  std::vector<Task> waiting_;     // behind it
  TimePoint retry_at_;
  bool commit_wanted_ = false;
  AppliedBatch batch_;  // applied, not yet committed
  Index batch_index_;
  Term batch_term_;
  uint64_t batch_bytes_ = 0;  // of log
  TraceLog trace_;

  // Written by the stage, read by any.
  std::atomic<uint64_t> applied_;
  std::atomic<uint64_t> term_;
  std::atomic<bool> disk_full_ = false;
};

}  // namespace kvorum::server
