#pragma once
// Restore points are snapshots that outlast the retention. The first point of a day, week or month
// in UTC stands for that period, and weeks start on Monday.
//
// A point's name records the expiry that its uploader's setting gave it. It is deleted only if it
// has expired and the deleting member's setting does not keep it either. A smaller setting thus
// shortens only the life of later points, and a clock that jumps ahead costs one point per period.

#include <array>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "features/backup/format/names.h"

namespace kvorum::backup {

class RestorePointPolicy {
 public:
  // Parses text such as "daily=7,weekly=4,monthly=12". Empty text disables restore points.
  static StatusOr<RestorePointPolicy> Parse(std::string_view text);

  bool enabled() const { return counts_ != decltype(counts_){}; }
  // Returns the expiry of the point to upload at `now`, or nullopt if `points` suffice.
  std::optional<Timestamp> DueExpiry(std::span<const BaseName> points, Timestamp now) const;
  // Returns the points to delete at `now`, which are none if the policy is disabled.
  std::vector<BaseName> Expired(std::vector<BaseName> points, Timestamp now) const;

 private:
  std::array<int, 3> counts_ = {};  // The numbers of days, weeks and months.
};

}  // namespace kvorum::backup
