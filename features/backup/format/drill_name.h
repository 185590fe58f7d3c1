#pragma once
// The name of a restore drill's record, in format 1 (features/backup/format.md):
//
//   v1/TIMELINE/drill/1-SEQUENCE-TIME-REVISION-RANDOM-STATE

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

#include "base/types.h"
#include "features/backup/format/names.h"

namespace kvorum::backup {

std::string DrillDirectory(std::string_view timeline);

struct DrillName {
  enum class State { kStarted, kVerified, kFailed };
  static constexpr uint64_t kMaxSequence = std::numeric_limits<int64_t>::max();

  uint64_t sequence = 0;  // Orders the records of a timeline, whatever the clocks did.
  Timestamp time;
  Revision revision;  // The restored revision in State::kVerified, and 0 otherwise.
  uint64_t random = 0;
  State state = State::kStarted;

  std::string Path(std::string_view timeline) const;
  // Takes the last component, and returns nullopt unless Path would produce it.
  static std::optional<DrillName> Parse(std::string_view name);
  friend bool operator==(const DrillName&, const DrillName&) = default;
};

}  // namespace kvorum::backup
