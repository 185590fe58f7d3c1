#pragma once
// DoubtRecorder uploads a time doubt (format.md) wherever the times in the segments cannot decide
// a restore to a time: after a step of a clock, and for entries that this member applied late.
//
// Not thread-safe. All methods block on the target.

#include <deque>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "base/random.h"
#include "features/backup/upload/apply_history.h"
#include "features/backup/upload/member.h"

namespace kvorum::backup {

class DoubtRecorder {
 public:
  // All must outlive this.
  DoubtRecorder(const LocalMember& member, ApplyHistory& history, Random& random)
      : member_(member), history_(history), random_(random) {}

  // Records the steps of this member's clock.
  Status RecordSteps(const std::string& timeline);
  // Call this before the upload of `entries`, while their times are those of this member's clock.
  // `previous` is the segment that they continue, if there is one.
  Status RecordFor(const std::string& timeline, std::span<const TimedEntry> entries,
                   const std::optional<SegmentName>& previous);

 private:
  // Uploads `doubt`, unless a recent upload covers it.
  Status Record(const std::string& timeline, TimeDoubtName doubt);

  const LocalMember& member_;
  ApplyHistory& history_;
  Random& random_;
  std::deque<std::pair<std::string, TimeDoubtName>> recent_;  // With their timelines.
};

}  // namespace kvorum::backup
