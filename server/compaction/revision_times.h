#pragma once
// RevisionTimes knows since when revisions have existed, as far back as the retention period.
//
// Every age is a lower bound. It is a sum of disjoint intervals, each of which a running member has
// measured on its monotonic clock. The wall clock is never read.
//
// Thread-safe. No method blocks.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <deque>
#include <optional>
#include <vector>

#include "base/clock.h"
#include "base/types.h"

namespace kvorum::server {

struct RevisionAge {
  Revision revision;
  Duration age{0};
};

class RevisionTimes {
 public:
  // `clock` must outlive this.
  RevisionTimes(const Clock& clock, Duration period) : clock_(clock), period_(period) {}

  Duration period() const { return period_; }
  // Records that `revision` exists now.
  void Record(Revision revision);
  // Returns the latest revision that is at least a period old.
  std::optional<Revision> LatestExpired(TimePoint now) const;

  // Returns the current ages of at most about 500 revisions up to `last`, in ascending order.
  std::vector<RevisionAge> Export(Revision last) const;
  // Adds ages that were exported before `received`. REQUIRES: they are from the same history.
  void Merge(const std::vector<RevisionAge>& ages, TimePoint received);

 private:
  struct Sample {
    TimePoint taken;
    Revision revision;
  };
  // REQUIRES: no sample is later.
  void Append(const Sample& sample) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Clock& clock_;
  const Duration period_;
  mutable absl::Mutex mutex_;
  std::deque<Sample> samples_ ABSL_GUARDED_BY(mutex_);  // Both fields ascend.
};

}  // namespace kvorum::server
