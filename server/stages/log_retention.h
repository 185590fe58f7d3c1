#pragma once
// LogRetention: how much of the applied log is kept, and where.
//
//   forgotten | on disk only, for followers that lag | in memory as well | not yet applied
//
// A follower that needs what is forgotten gets a snapshot. Offered are the catch-up entries, and of
// these no more than LogBounds::catchup_bytes; in memory are the newest LogBounds::memory_bytes of
// them. While a snapshot travels, and for a while after, the catch-up entries are not counted: who
// gets it needs what comes behind it.
//
// Arithmetic only; the raft loop's.

#include <cstdint>
#include <deque>
#include <span>

#include "base/log_entry.h"
#include "server/config.h"

namespace kvorum::server {

class LogRetention {
 public:
  // Approximate cost of an entry besides its payload, in memory and on disk.
  static constexpr uint64_t kEntryBytes = 100;
  // Sizes are remembered for groups of entries of so many bytes, so limits are kept to within that.
  static constexpr uint64_t kStepBytes = 256 << 10;
  // A member that joins a sole one with a longer log begins with a snapshot.
  static constexpr uint64_t kAloneBytes = 4 << 20;

  // Bytes are those of a LogBounds, `entries` is --snapshot-catchup-entries.
  LogRetention(uint64_t entries, const LogBounds& bounds) : entries_(entries), bounds_(bounds) {}

  // Handed out to be applied; in order, without gap.
  void Add(std::span<const LogEntry> entries);

  struct Ends {
    Index forgotten;  // the last one forgotten
    Index evicted;    // the last one not in memory, if it is not forgotten
  };
  // With everything up to `applied` applied. `all_entries`: a snapshot travels.
  Ends At(Index applied, bool all_entries) const;
  // The same of a cluster's only member. Nobody lags, so it keeps little, all in memory.
  Ends AloneAt(Index applied) const;
  // Entries up to `index` are forgotten.
  void Forget(Index index);

 private:
  struct Step {
    Index last;
    uint64_t begin = 0;  // of all bytes ever added
    uint64_t end = 0;
  };
  // The last applied entry with `bytes` or more behind it.
  Index LastBeyond(uint64_t bytes, Index applied) const;

  const uint64_t entries_;
  const LogBounds bounds_;
  uint64_t bytes_ = 0;
  std::deque<Step> steps_;
};

// The entry's share of a log in bytes, by this count.
inline uint64_t LogBytes(const LogEntry& entry) {
  return entry.data.size() + LogRetention::kEntryBytes;
}

}  // namespace kvorum::server
