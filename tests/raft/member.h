#pragma once
// A member for tests: a RawNode with a simulated disk, store, WAL stage and apply stage. The test
// drives every step, and a crash loses exactly the state that was not on disk.
//
//   Collect()     Takes every Ready, and queues its messages, writes and batches.
//   Sync()        Makes the oldest writes durable, releases their messages and acknowledges them.
//   Apply()       Applies the oldest queued batch or snapshot.
//   Evict()       Evicts entries, so that followers must be served from disk.
//   RespondToRead()  Completes or fails a read of evicted entries.
//   Restart()     Discards queues and memory, and restarts from the disk and the flushed store.

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "raft/raft.h"

namespace kvorum::raft::testing {

// State that survives a crash.
struct Disk {
  HardState hard_state;
  SnapshotPtr snapshot = std::make_shared<const Snapshot>();
  std::deque<Entry> entries;  // The entries after the snapshot.

  Index first() const { return snapshot->metadata.index + 1; }
  Index last() const { return snapshot->metadata.index + entries.size(); }
  // Returns the term of entry `i`, which may be the snapshot's last entry.
  Term TermAt(Index i) const;
  void Write(const Ready& ready);
};

// Every entry ever written, including overwritten ones, as WAL segments hold them.
using Archive = std::map<std::pair<Index, Term>, Entry>;

// A state machine that records its applied entries and the resulting configuration. Its flushed
// copy lags behind, as a backend without its own WAL does.
struct Store {
  Index applied;
  ConfState conf_state;
  std::map<Index, Entry> entries;
};

struct MemberOptions {
  MemberId id;
  ConfState conf_state;  // Empty for a member that is bootstrapped or joins later.
  uint64_t seed = 1;
  bool pre_vote = false;
  bool check_quorum = false;
  // Called last to adjust the config. It must not change storage, applied, random or id.
  std::function<void(Config*)> tune;
};

// Emits messages in an order that follows the rules of raft.h.
class Member {
 public:
  explicit Member(MemberOptions options);

  RawNode& node() { return *node_; }
  const RawNode& node() const { return *node_; }
  MemoryStorage& storage() { return *storage_; }
  const Disk& disk() const { return disk_; }
  const Store& store() const { return store_; }
  MemberId id() const { return options_.id; }

  void Collect();
  // These count the queued writes, the pending log reads and the queued batches.
  size_t pending_writes() const { return writes_.size(); }
  size_t pending_reads() const { return log_reads_.size(); }
  size_t pending_batches() const { return batches_.size(); }
  void Sync(size_t readys = 1);
  void Apply();
  // Completes the n-th pending log read, successfully if `found` is true.
  void RespondToRead(size_t n = 0, bool found = true);
  // Runs until no work remains that can be done without a peer.
  void Settle();
  // Makes the store's current state survive a crash.
  void Flush() { flushed_ = store_; }
  // Takes a durable snapshot at the applied index, and compacts the log to `keep` entries before
  // it.
  void Compact(uint64_t keep);
  // Evicts all but `keep` applied entries from memory.
  void Evict(uint64_t keep);
  void Restart();
  // Returns a snapshot of the store, or the log's snapshot if the store is behind that.
  SnapshotPtr MakeSnapshot() const;

  // Removes and returns the messages that are ready to be sent.
  std::vector<Message> TakeOutbox();
  std::vector<ReadState> TakeReads();
  // The log in memory: disk plus queued writes.
  const Disk& memory_log() const { return memory_; }
  // Called for each applied entry, snapshots not included.
  std::function<void(const Member&, const Entry&)> on_apply;
  // Called for each Ready taken, after memory_log() has it; its messages and committed entries are
  // gone by then.
  std::function<void(const Member&, const Ready&)> on_ready;
  // Called when a log read is requested, and again when it completes.
  std::function<void(const Member&, const LogRead&, const char* what)> on_log_read;
  // Returns the number of restarts.
  int restarts() const { return restarts_; }

  // Returns the number of writes so far that required a sync.
  int syncs_requested() const { return syncs_requested_; }
  // Returns the payloads of the applied normal, non-empty entries, in order.
  std::vector<std::string> AppliedData() const;

 private:
  void Start(Index applied);
  // Moves the storage's snapshot to the applied index. Returns false if a newer one is pending.
  bool SnapshotHere();
  void ApplyEntry(const Entry& e);

  MemberOptions options_;
  std::unique_ptr<Random> random_;
  std::unique_ptr<MemoryStorage> storage_;
  std::unique_ptr<RawNode> node_;

  Disk disk_;
  HardState synced_;  // The part of disk_.hard_state that survives a power cut.
  Disk memory_;
  Store store_;
  Store flushed_;
  Archive archive_;
  std::deque<LogRead> log_reads_;
  std::deque<Ready> writes_;
  // Entries or a snapshot, queued in apply order.
  struct Batch {
    std::vector<Entry> entries;
    SnapshotPtr snapshot;
  };
  std::deque<Batch> batches_;
  std::vector<Message> outbox_;
  std::vector<ReadState> reads_;
  int syncs_requested_ = 0;
  int restarts_ = 0;
};

}  // namespace kvorum::raft::testing
