#pragma once
// ApplyHistory records what the WAL does not tell about the entries that this process has applied:
// their terms, when they were applied, and the revisions that they reached.
//
// Marks give a time by which an entry was committed, and bounds a time before which it was not. The
// two are close if the member was current when it applied the entry, and far apart if it was
// catching up. The history also notes the steps of the wall clock.
//
// Its memory is bounded. If the marks of a backlog exceed kMaxMarks, their precision is halved.
//
// Thread-safe. The On methods are for the apply stage, and do not block.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <deque>
#include <optional>
#include <span>
#include <vector>

#include "base/clock.h"
#include "base/types.h"
#include "features/backup/format/segment.h"

namespace kvorum::backup {

// The entries [first, last], which have the same term.
struct TermRun {
  Index first;
  Index last;
  Term term;
};

class ApplyHistory {
 public:
  static constexpr size_t kMaxMarks = 65536;
  static constexpr size_t kMaxRuns = 65536;
  static constexpr Duration kPrecision = std::chrono::milliseconds(10);
  // How long a member counts as current after OnCurrent.
  static constexpr Duration kCurrentFor = std::chrono::milliseconds(2500);
  static constexpr size_t kMaxBacklogItems = 1024;

  // Describes the entries after the previous mark, up to `index`.
  struct Mark {
    Index index;
    Revision revision;
    Timestamp time;   // When the last of them was applied.
    TimePoint begun;  // When the first of them was applied.
  };
  // The entries from `first` on were committed after about `time`.
  struct Bound {
    Index first;
    Timestamp time;
  };
  struct Backlog {
    std::vector<Mark> marks;
    std::vector<Bound> bounds;
  };

  // `applied` and `term` are the position of the store at startup. `clock` must outlive this.
  ApplyHistory(const Clock& clock, Index applied, Term term);

  // Adopts the backlog of an earlier process. REQUIRES: no other method has been called.
  void Resume(const Backlog& backlog);

  // `leads` is set if this member is the leader of `term`.
  void OnTermChanged(Index first, Term term, bool leads = false);
  void OnSnapshot(Index index, Term term);
  void OnApplied(Index index, Revision revision);
  // Records that the member applies entries as soon as they are committed.
  void OnCurrent();

  // Notes a step of the wall clock since the last call or the last write.
  void WatchClock();
  std::optional<TimeDoubtName> OldestClockStep() const;
  void DropOldestClockStep();

  Index applied() const;
  // Returns the last applied entry, apart from the empty entries that begin terms.
  Index last_write() const;
  // Returns the first run that ends at or after `index`, or nullopt if there is none.
  std::optional<TermRun> RunFrom(Index index) const;

  // Sets the time of each entry to a time by which it was applied.
  void SetTimes(std::span<TimedEntry> entries) const;
  // Returns a time before which `index` was not committed, or 0 if none is known.
  Timestamp NotBefore(Index index) const;
  // Returns the latest time of a remembered entry, which is in the future after a step back.
  Timestamp LatestTime() const;
  // Returns what is known of the entries after `index`, in at most kMaxBacklogItems of each kind.
  Backlog BacklogAfter(Index index) const;
  // Returns a revision that was reached by `index`, or 0 if none is known.
  Revision RevisionAt(Index index) const;
  // Returns when the first write after `index` was applied, or nullopt if there is none.
  std::optional<TimePoint> FirstWriteAfter(Index index) const;
  // Discards the marks that describe only entries before `index`.
  void Forget(Index index);

 private:
  // Returns the time of the wall clock, and notes a step of it.
  Timestamp ReadClock(TimePoint now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void AddBound(const Bound& bound) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void HalvePrecision() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Clock& clock_;
  mutable absl::Mutex mutex_;
  Index applied_ ABSL_GUARDED_BY(mutex_);
  Index last_write_ ABSL_GUARDED_BY(mutex_);
  std::deque<TermRun> ended_runs_ ABSL_GUARDED_BY(mutex_);
  // The current run, which ends at applied_.
  Index run_first_ ABSL_GUARDED_BY(mutex_);
  Term run_term_ ABSL_GUARDED_BY(mutex_);
  // The latest consecutive entries that each begin a term: [first, end).
  Index term_starts_first_ ABSL_GUARDED_BY(mutex_);
  Index term_starts_end_ ABSL_GUARDED_BY(mutex_);
  std::deque<Mark> marks_ ABSL_GUARDED_BY(mutex_);
  Duration precision_ ABSL_GUARDED_BY(mutex_) = kPrecision;
  // Whether a segment may end at the last mark, which must then stay as it is.
  mutable bool last_mark_used_ ABSL_GUARDED_BY(mutex_) = false;
  std::deque<Bound> bounds_ ABSL_GUARDED_BY(mutex_);
  bool leads_run_ ABSL_GUARDED_BY(mutex_) = false;  // Whether this member leads run_term_.
  TimePoint current_until_ ABSL_GUARDED_BY(mutex_) = TimePoint::min();
  Duration wall_offset_ ABSL_GUARDED_BY(mutex_);  // The wall clock minus the monotonic clock.
  std::deque<TimeDoubtName> clock_steps_ ABSL_GUARDED_BY(mutex_);
};

inline Timestamp TimestampNow(const Clock& clock) {
  return std::chrono::ceil<std::chrono::milliseconds>(clock.WallNow());
}

}  // namespace kvorum::backup
