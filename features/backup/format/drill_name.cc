#include "features/backup/format/drill_name.h"

#include <absl/strings/str_format.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <vector>

#include "base/strings.h"
#include "features/backup/format/layout.h"

namespace kvorum::backup {
namespace {

constexpr int kDrillFormat = 1;
// In the order of DrillName::State.
constexpr std::array<const char*, 3> kDrillStates = {"started", "verified", "failed"};

std::string DrillComponent(const DrillName& name) {
  return absl::StrFormat("%d-%016x-%016x-%016x-%016x-%s", kDrillFormat, name.sequence,
                         ClampTimestamp(name.time).time_since_epoch().count(),
                         std::max<int64_t>(name.revision.value(), 0), name.random,
                         kDrillStates[static_cast<size_t>(name.state)]);
}

// Returns the hexadecimal number that `text` starts with, or 0.
uint64_t LeadingHex(const std::string& text) {
  uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number, 16);
  return number;
}

}  // namespace

std::string DrillDirectory(std::string_view timeline) {
  return StrCat(kLayoutDirectory, "/", timeline, "/drill");
}

std::string DrillName::Path(std::string_view timeline) const {
  return StrCat(DrillDirectory(timeline), "/", DrillComponent(*this));
}

std::optional<DrillName> DrillName::Parse(std::string_view name) {
  const std::vector<std::string> fields = absl::StrSplit(ToAbsl(name), '-');
  if (fields.size() != 6) return std::nullopt;
  const auto state = std::find(kDrillStates.begin(), kDrillStates.end(), fields[5]);
  if (state == kDrillStates.end()) return std::nullopt;
  const DrillName parsed{
      .sequence = LeadingHex(fields[1]),
      .time = Timestamp(std::chrono::milliseconds(static_cast<int64_t>(LeadingHex(fields[2])))),
      .revision = Revision(static_cast<int64_t>(LeadingHex(fields[3]))),
      .random = LeadingHex(fields[4]),
      .state = static_cast<State>(state - kDrillStates.begin())};
  // Another format, or a malformed or out-of-range field, yields a different name.
  if (parsed.sequence > kMaxSequence || DrillComponent(parsed) != name) return std::nullopt;
  return parsed;
}

}  // namespace kvorum::backup
