#pragma once
// LogRetention decides how much of the applied Raft log is kept, and where.
//
//   forgotten | on disk only, for followers that lag | in memory as well | not yet applied
//
// A follower that needs forgotten (compacted) entries receives a snapshot. The log retains the
// catch-up entries, up to LogBounds::catchup_bytes. It keeps the newest kRecentBytes of them in
// memory, and up to LogBounds::memory_bytes while a follower lacks them. During a snapshot transfer
// and its recipient's catch-up only the byte limit applies, because the recipient needs the entries
// after the snapshot.
//
// The class only computes indexes and does no I/O. It is used only by the raft loop.

#include <cstdint>
#include <deque>
#include <span>

#include "base/raft_entry.h"
#include "server/config.h"

namespace kvorum::server {

class LogRetention {
 public:
  // Sizes are tracked in groups of entries of this many bytes, which is the precision of the
  // limits.
  static constexpr uint64_t kStepBytes = 256 << 10;
  // Bytes that stay in memory although no follower is known to need them. A single-member cluster
  // retains no more than this; if its log is longer, a new member starts from a snapshot.
  static constexpr uint64_t kRecentBytes = 4 << 20;

  // `entries` is --snapshot-catchup-entries, and `bounds` holds the byte limits.
  LogRetention(uint64_t entries, const LogBounds& bounds) : entries_(entries), bounds_(bounds) {}

  // Records entries that were passed to the apply stage. They must arrive in order, without gaps.
  void Add(std::span<const LogEntry> entries);

  struct Ends {
    Index forgotten;  // The last entry to discard entirely.
    Index evicted;    // The last entry to evict from memory.
  };
  // Returns the boundaries once `applied` is applied. `all_entries` disables the entry-count limit,
  // for use during a snapshot transfer. No follower needs the entries up to `replicated`.
  Ends At(Index applied, bool all_entries, Index replicated = Index(0)) const;
  // Like At, for a single-member cluster. It has no followers, so it keeps few entries, all in
  // memory.
  Ends AloneAt(Index applied) const;
  // Reports that the entries up to `index` were discarded.
  void Forget(Index index);

 private:
  struct Step {
    Index last;
    uint64_t begin = 0;  // Offsets into the total of all bytes ever added.
    uint64_t end = 0;
  };
  // Returns the last applied entry that is followed by at least `bytes` bytes.
  Index LastBeyond(uint64_t bytes, Index applied) const;

  const uint64_t entries_;
  const LogBounds bounds_;
  uint64_t bytes_ = 0;
  std::deque<Step> steps_;
};

}  // namespace kvorum::server
