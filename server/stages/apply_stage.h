#pragma once
// ApplyStage is the only writer of the replicated state. It receives committed entries in index
// order, possibly before they are durable in this member's WAL. It applies everything queued
// and commits it to the store as one write, which includes the applied index. Only then does it
// complete requests, release linearizable reads and notify the raft loop.
//
// A full disk pauses the stage instead of exiting the process. The stage retries the same batch
// until there is space, so nothing is skipped, and meanwhile fails waiting requests with kTimeout.
// Installing a snapshot from the leader is retried in the same way. A snapshot queued after a
// blocked batch replaces that batch, because it contains the batch and may free space. Any other
// store failure is fatal.
//
// Push, RequestCommit, OnFlushed and the accessors are thread-safe; the rest runs on the stage's
// thread. While the stage is idle, a thread that may block can apply a single entry inline
// (bounded_queue.h). Follows etcd server/etcdserver/server.go applyAll.

#include <atomic>
#include <functional>
#include <optional>
#include <variant>
#include <vector>

#include "base/clock.h"
#include "base/raft_entry.h"
#include "base/threads/bounded_queue.h"
#include "raft/types.h"
#include "server/apply/digest_recorder.h"
#include "server/apply/entry_applier.h"
#include "server/apply/trace_log.h"
#include "server/stages/local_snapshot.h"
#include "server/stages/stage.h"
#include "server/state/store_slot.h"
#include "server/wait/read_index.h"
#include "server/wait/wait_list.h"

namespace kvorum::server {

class ApplyStage : public Stage {
 public:
  // Interval between attempts to commit to a full disk.
  static constexpr Duration kRetryInterval = std::chrono::milliseconds(100);

  // All pointers must outlive the stage.
  struct Options {
    StoreSlot* store = nullptr;
    Applier* applier = nullptr;  // Applies client requests.
    Membership* membership = nullptr;
    LocalSnapshots* snapshots = nullptr;
    WaitList* wait_list = nullptr;
    ReadIndexQueue* read_index = nullptr;
    Clock* clock = nullptr;
    // Entries that take longer to apply are reported in the server log.
    Duration expected_duration = std::chrono::milliseconds(100);
    const ApplyObservers* observers = nullptr;  // Optional.
    DigestRecorder* digests = nullptr;          // Optional.
    OlderEntries* older = nullptr;              // Optional.
  };
  // These callbacks run on the stage's thread or on a thread that applies inline. Except for
  // `install`, they must not block.
  struct Output {
    std::function<void(Index, raftpb::ConfChange)> on_conf_change;
    std::function<void(Index)> on_applied;
    std::function<void(Term)> on_term_started;
    // Optional. Receives each entry whose term differs from that of the entry or snapshot before
    // it, ahead of on_applied.
    std::function<void(Index, Term)> on_term_changed;
    // Optional. Receives the term of the last applied entry whenever it has changed, but only after
    // the wait list has received the results.
    std::function<void(Term)> on_term_applied = {};
    // Signals that a compaction was applied and the compactor has work.
    std::function<void()> on_compaction;
    // Replaces the store, and all state derived from it, with the database received for this
    // snapshot. It may be slow. The only errors are ResourceExhausted (disk full) and Unavailable
    // (not ready yet); the stage retries after both.
    std::function<Status(const raft::SnapshotPtr&)> install;
    // Signals that the store's disk is full, so other components should release spare space.
    std::function<void()> reclaim_space;
    // Raises the NOSPACE alarm for this member. The requests with these IDs wait for the alarm.
    std::function<void(std::vector<uint64_t>)> raise_no_space;
  };

  ApplyStage(Options options, Output output);

  // Queues committed entries. With kMayWait, a single entry may be applied inline by the thread of
  // the caller's WakeupBatch.
  void Push(std::vector<LogEntry> entries, Wakeup wakeup = Wakeup::kNow);
  // Queues a snapshot from the leader, already recorded in the WAL, which replaces the applied
  // state.
  void Push(raft::SnapshotPtr snapshot);
  // Forces a commit even if there is nothing to apply, to write rows that other components added.
  void RequestCommit();
  void OnFlushed();

  bool Step(Wait wait) override;
  void Wake() override { inbox_.Wake(); }

  // Returns the index of the last entry that was applied and committed to the store.
  Index applied() const { return Index(applied_.load(std::memory_order_acquire)); }
  // Returns true if the last commit attempt failed for lack of space. Nothing is applied meanwhile.
  bool disk_full() const { return disk_full_.load(std::memory_order_relaxed); }
  Term term() const { return Term(term_.load(std::memory_order_relaxed)); }

 private:
  struct CommitRequest {};
  struct Flushed {};
  using Task = std::variant<std::vector<LogEntry>, raft::SnapshotPtr, CommitRequest, Flushed>;

  bool Work(std::vector<Task> tasks);
  void RunInline(std::vector<Task> tasks);
  void Take(std::vector<LogEntry>& entries);
  void Take(raft::SnapshotPtr& snapshot);
  void Take(CommitRequest&) { commit_wanted_ = true; }
  void Take(Flushed&) { options_.snapshots->OnFlushed(); }
  void TryAgain();
  void SkipToSnapshot();
  void Commit();
  void Finish();
  void TimeOutRequests();
  void HoldUp(const Status& status);
  void GoOn();
  TimePoint WakeAt() const { return held_up_ ? retry_at_ : TimePoint::max(); }

  const Options options_;
  const Output output_;
  EntryApplier entries_;

  // This queue needs no limit, because the raft loop limits the bytes that it hands out before it
  // receives OnApplied.
  BoundedQueue<Task> inbox_;

  // Accessed only by the stage.
  bool held_up_ = false;          // True while a batch or a snapshot waits for a retry.
  raft::SnapshotPtr installing_;  // The snapshot to retry, or null for a batch.
  std::vector<Task> waiting_;     // Tasks queued after the one to retry.
  TimePoint retry_at_;
  bool running_inline_ = false;         // The calling thread has its own WakeupBatch.
  std::optional<WakeupBatch> wakeups_;  // Exists from a commit until its results are delivered.
  bool commit_wanted_ = false;
  AppliedBatch batch_;  // Applied but not yet committed to the store.
  Index batch_index_;
  Term batch_term_;
  uint64_t batch_bytes_ = 0;  // The batch's size in the Raft log.
  TraceLog trace_;

  // Written by the stage, read by any.
  std::atomic<uint64_t> applied_;
  std::atomic<uint64_t> term_;
  std::atomic<bool> disk_full_ = false;
};

}  // namespace kvorum::server
