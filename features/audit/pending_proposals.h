#pragma once
// PendingProposals remembers the callers of this process's proposals until they are applied. Unlike
// the wait list, it keeps a proposal after its client has gone.
//
// A proposal that Raft drops is never applied, and no event says so. The oldest callers are
// therefore evicted. Request IDs ascend, so one interval covers all evicted proposals, and such a
// proposal is still recognized if it is applied after all. Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/container/btree_map.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <memory>
#include <optional>

#include "base/clock.h"
#include "server/caller.h"

namespace kvorum::audit {

class PendingProposals {
 public:
  // A proposal is evicted when one that was made this much later has been applied.
  static constexpr Duration kOvertaken = std::chrono::minutes(1);

  struct Taken {
    std::shared_ptr<const server::Caller>
        caller;  // Null for the member's own requests, or if evicted.
    bool evicted = false;
  };

  explicit PendingProposals(size_t max_bytes) : max_bytes_(max_bytes) {}

  void Add(uint64_t id, std::shared_ptr<const server::Caller> caller, TimePoint now);
  // Removes a proposal that did not reach Raft.
  void Remove(uint64_t id);
  // Removes an applied proposal. Returns nullopt if another member or an earlier process made it.
  std::optional<Taken> Take(uint64_t id);

  size_t size() const;
  // Returns when the oldest proposal was made, or nullopt if there is none.
  std::optional<TimePoint> oldest() const;

 private:
  struct Entry {
    std::shared_ptr<const server::Caller> caller;
    TimePoint since;
  };
  using Entries = absl::btree_map<uint64_t, Entry>;

  Entry Erase(Entries::iterator position) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void EvictOldest() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const size_t max_bytes_;
  mutable absl::Mutex mutex_;
  Entries entries_ ABSL_GUARDED_BY(mutex_);
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t first_evicted_ ABSL_GUARDED_BY(mutex_) = UINT64_MAX;
  uint64_t last_evicted_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace kvorum::audit
