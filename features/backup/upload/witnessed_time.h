#pragma once
// WitnessedTime measures the retention period in time that a member has seen pass. A wall clock
// that has jumped ahead looks like a long downtime, so neither counts.
//
// Example: with a retention of 7 days, a member that starts with its clock a year ahead has the
// cutoff that it had when it stopped. The cutoff crosses that year after 7 days of operation.
//
// Not thread-safe.

#include <span>
#include <vector>

#include "features/backup/format/names.h"

namespace kvorum::backup {

class WitnessedTime {
 public:
  // Wall clock times that the member has not seen pass.
  struct Skip {
    Timestamp from;  // 0 for the time before the first observation.
    Timestamp to;
  };
  static constexpr size_t kMaxSkips = 1024;

  WitnessedTime() = default;
  // Resumes from the values of an earlier process.
  WitnessedTime(Timestamp last, std::vector<Skip> skips) : last_(last), skips_(std::move(skips)) {}

  // Returns the longest downtime or forward step that counts as witnessed.
  static Duration ToleranceFor(Duration retention);

  // Records that the wall clock shows `now`, after the monotonic clock has advanced by `elapsed`.
  // Returns the length of a new skip, or zero.
  Duration Observe(Timestamp now, Duration elapsed, Duration tolerance);
  // Returns the time that lies `retention` before the last observation. Before the first
  // observation, the clocks that have dated `bases` are the witnesses.
  Timestamp Cutoff(Duration retention, std::span<const BaseName> bases) const;

  Timestamp last() const { return last_; }
  const std::vector<Skip>& skips() const { return skips_; }

 private:
  Timestamp last_;
  std::vector<Skip> skips_;  // Oldest first.
};

}  // namespace kvorum::backup
