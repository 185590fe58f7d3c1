#pragma once
// Progress is the leader's view of one follower's log. Its state determines how the leader sends:
//
//   kProbe      The position is unknown. One append is sent per heartbeat interval to find it.
//   kReplicate  The position is known. Appends are pipelined without waiting for responses.
//   kSnapshot   The follower needs compacted entries. Appends pause while a snapshot is sent.
//
//   kProbe --ack--> kReplicate --rejection, unreachable--> kProbe
//   kProbe, kReplicate --entries compacted--> kSnapshot --transport's report--> kProbe
//   kSnapshot --ack of an index in the leader's log--> kReplicate
//
// Invariants: match < next, and match never exceeds the follower's last durable entry. Follows
// go.etcd.io/raft tracker/progress.go.

#include <cstdint>
#include <string>
#include <utility>

#include "base/types.h"
#include "raft/tracker/inflights.h"

namespace kvorum::raft::tracker {

enum class ProgressState : uint8_t { kProbe, kReplicate, kSnapshot };

class Progress {
 public:
  struct Options {
    Index match;
    Index next;
    bool is_learner = false;
    bool recent_active = false;
    int max_inflight_messages = 1;
    uint64_t max_inflight_bytes = 0;
  };
  explicit Progress(const Options& options);

  ProgressState state() const { return state_; }
  Index match() const { return match_; }                        // Highest index known to match.
  Index next() const { return next_; }                          // First index of the next append.
  Index sent_commit() const { return sent_commit_; }            // Last commit index sent.
  Index pending_snapshot() const { return pending_snapshot_; }  // 0 except in kSnapshot.
  bool recent_active() const { return recent_active_; }  // Responded since the last quorum check.
  bool was_active() const { return was_active_; }        // Responded between the last two checks.
  bool is_learner() const { return is_learner_; }
  const Inflights& inflights() const { return inflights_; }

  void set_recent_active(bool active) { recent_active_ = active; }
  // Starts a new interval. Called at each quorum check.
  void StartActivityInterval() { was_active_ = std::exchange(recent_active_, false); }
  void set_is_learner(bool learner) { is_learner_ = learner; }
  // Returns the number of the pending LogRead for this follower, or 0. Appends pause while a read
  // is pending. A change of state resets the number.
  uint64_t log_read() const { return log_read_; }
  void set_log_read(uint64_t number) { log_read_ = number; }
  // A paused follower receives no appends until a response unpauses it.
  void set_flow_paused(bool paused) { flow_paused_ = paused; }

  void BecomeProbe();
  void BecomeReplicate();
  void BecomeSnapshot(Index snapshot);
  // Records that the snapshot was not delivered, so that the next probe starts after match().
  void ForgetPendingSnapshot() { pending_snapshot_ = Index(0); }

  // Records a sent append with `count` entries and `bytes` of payload.
  void SentEntries(size_t count, uint64_t bytes);
  void SentCommit(Index commit) { sent_commit_ = commit; }
  // Returns true if sending `commit` could advance the follower's commit index.
  bool CanBumpCommit(Index commit) const;
  // Records that the follower acknowledged `index`. Returns false if match() did not advance.
  bool MaybeUpdate(Index index);
  // Lowers next() after the follower rejected an append whose previous index was `rejected`. Its
  // log may match up to `hint`. Returns false if the rejection is a stale response to an older
  // append.
  bool MaybeDecrease(Index rejected, Index hint);
  void FreeInflightsUpTo(Index index) { inflights_.FreeUpTo(index); }
  bool IsPaused() const;

  // Returns, for example, "StateReplicate match=4 next=6 paused inflight=1".
  std::string ToString() const;

 private:
  void ResetState(ProgressState state);

  ProgressState state_ = ProgressState::kProbe;
  Index match_;
  Index next_;
  Index sent_commit_;
  Index pending_snapshot_;
  bool recent_active_ = false;
  bool was_active_ = false;
  bool flow_paused_ = false;
  uint64_t log_read_ = 0;
  bool is_learner_ = false;
  Inflights inflights_;
};

}  // namespace kvorum::raft::tracker
