#pragma once
// Failover policies for a member of a multi-member cluster whose WAL disk has stalled, or whose
// backend disk is full or has stalled.
//
// These classes are used only by the raft loop.

#include <cstddef>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "raft/raft.h"
#include "server/stages/successor.h"

namespace kvorum::server {

// DiskStall gives up the leadership while the WAL disk is stalled.
//
// Heartbeats continue during a stall, so a leader would stay in office and the followers would
// commit its entries. But once its gap is full (docs/design/early-apply.md), its clients would wait
// for the stalled disk. The leader therefore transfers leadership to another voter, and steps down
// if that does not succeed within an election timeout. No member with a stalled disk campaigns.
//
// The disk is stalled if writes are outstanding and none has completed for more than an election
// timeout. The cluster would replace a dead leader in that time, so waiting longer would be worse
// than an election. A slow disk that keeps completing writes is not stalled, however long its
// queue. Time is counted in raft ticks, so that a suspended or CPU-starved process does not blame
// its disk.
//
// The leader yields only if that can help: when committed entries wait for the local sync, when
// a membership change waits for the sync of its commit index, or when the health monitor has
// confirmed the stall of an awaited write and the other voters are a quorum. Otherwise, as with two
// voters or with the other voters down, no other leader would make more progress. A single voter
// just waits.
//
// In etcd the raft loop writes the WAL itself, so a stall stops its heartbeats and the followers
// must detect that.
class DiskStall {
 public:
  struct Options {
    int election_timeout_ticks = 0;
    Duration tick_interval;
  };
  explicit DiskStall(const Options& options) : options_(options) {}

  // These record that `writes` writes were submitted to, or completed by, the WAL stage.
  void Begun(size_t writes);
  void Finished(size_t writes);
  // Records that Raft waits for the writes submitted so far. It does not wait for a commit index.
  void MarkAwaited() { awaited_ = unfinished_; }
  // These record the sync that makes the commit index of a membership change durable.
  void CommitSyncBegun() { syncing_commit_ = true; }
  void CommitSyncFinished();
  // Returns true if any write other than that sync is outstanding.
  bool writing() const { return unfinished_ > 0; }

  // Handles one tick: transfers leadership or steps down if necessary, and reports the start and
  // end of a stall in the server log. `confirmed` is true while the health monitor reports a stall
  // of the WAL's disk, which it detects even without outstanding writes.
  void Tick(raft::RawNode& node, bool confirmed, const SuccessorChoice& choose);
  // Returns true if the stall is confirmed, and Raft waits for an overdue write.
  bool BlocksRaft() const { return confirmed_ && overdue() && (awaited_ > 0 || syncing_commit_); }

  // ---- Internals, public for tests ----

  enum class Advice { kNone, kHandOver, kStepDown };
  // Advances by one tick and returns the action to take. `holds_up` is true if this member is the
  // leader and another leader would make more progress.
  Advice Advance(bool holds_up);
  bool stalled() const { return confirmed_ || overdue(); }

 private:
  bool overdue() const { return silent_ticks_ > options_.election_timeout_ticks; }
  bool HoldsUpCluster(const raft::RawNode& node) const;
  void Report();

  const Options options_;
  size_t unfinished_ = 0;  // Outstanding writes.
  size_t awaited_ = 0;     // The number of those that Raft waits for.
  bool syncing_commit_ = false;
  bool confirmed_ = false;
  // Ticks since a write last completed, or since the first outstanding write was submitted.
  int silent_ticks_ = 0;
  int handing_over_ticks_ = 0;  // Ticks since the transfer began; 0 if there is none.
  int reported_ticks_ = 0;      // Length of the stall that has been logged; 0 if there is none.
};

// LeadershipOffers transfers leadership away from a leader that cannot apply entries, because its
// disk is full, or its backend disk has stalled while its WAL disk works.
//
// The heartbeats of such a member continue, so the followers would not notice, and all writes in
// the cluster would stop once it reached its limit of unapplied entries. It therefore offers the
// leadership to each other voter in turn, until one accepts or the fault ends. A voter with either
// fault declines (RaftLoop). No member steps down or is barred from elections, because a cluster in
// which every disk has the fault would then have no leader.
//
// In etcd a full disk exits the process, and another member takes over.
class LeadershipOffers {
 public:
  static constexpr int kStallPauseTimeouts = 30;

  static LeadershipOffers ForFullDisk();
  // A stalled backend still applies entries until its memtables are full, and each offer delays
  // writes by up to an election timeout. The leader therefore makes no offer until the backend has
  // an entry to write, and pauses after a round in which all voters have declined.
  static LeadershipOffers ForStalledBackend(int election_timeout_ticks);

  // Handles one tick. `faulty` is true while the fault lasts.
  void Tick(raft::RawNode& node, bool faulty, const SuccessorChoice& choose);

 private:
  struct Options {
    std::string_view log_message;
    bool awaits_entry = false;
    int pause_ticks = 0;
  };
  explicit LeadershipOffers(const Options& options) : options_(options) {}

  const Options options_;
  int ticks_to_wait_ = 0;
  Index applied_before_fault_;
  std::vector<MemberId> tried_;  // The voters that have received an offer in this round.
};

}  // namespace kvorum::server
