#pragma once
// DigestRecorder keeps digests of the replicated state at recently applied Raft indexes, so that
// members that apply entries at different times can be compared at one index.
//
// It keeps kPerLevel checkpoints on each of kLevels levels. Level 0 has the ends of the last
// batches, which are the same on all members of an idle cluster. Level 1 has the last multiples of
// kFirstStride, and each further level has a stride that is kPerLevel times as long. Two members
// thus share a checkpoint that is about as old as the distance between them.
//
// Threads: Report on any thread, the rest on the apply stage. The mutex is a leaf lock.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "base/raft_entry.h"
#include "base/types.h"
#include "raft/storage.h"
#include "server/peer/digest_report.h"
#include "server/state/replicated_state.h"

namespace kvorum::server {

class DigestRecorder {
 public:
  static constexpr size_t kLevels = 8;
  static constexpr size_t kPerLevel = 8;
  static constexpr uint64_t kFirstStride = 16;
  static constexpr size_t kMaxTerms = 64;

  // `state` must outlive the recorder. `log` supplies the terms of the entries that were applied
  // before the start, and is not retained.
  DigestRecorder(ReplicatedState& state, const raft::Storage& log);

  // Call directly after `entry` has been applied.
  void OnApplied(const LogEntry& entry);
  // Call after each commit. It replaces an earlier checkpoint at `index`.
  void OnCommitted(Index index);
  // Call after the state has been replaced by the snapshot at `last`.
  void OnSnapshot(raft::EntryId last);

  peer::DigestReport Report() const;

 private:
  // A ring of checkpoints. Unused elements have index 0.
  struct Level {
    std::array<peer::DigestCheckpoint, kPerLevel> checkpoints = {};
    size_t newest = 0;

    void Add(const peer::DigestCheckpoint& checkpoint);
  };

  peer::DigestCheckpoint Capture(Index index);

  ReplicatedState& state_;

  // Used only by the apply stage. The digest is cached until the membership changes.
  Term term_;
  std::optional<uint64_t> members_digest_;

  mutable absl::Mutex mutex_;
  std::array<Level, kLevels> levels_ ABSL_GUARDED_BY(mutex_);
  std::deque<raft::EntryId> terms_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
