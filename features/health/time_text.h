#pragma once
// Formats times and durations.

#include <absl/time/time.h>

#include <cstdint>
#include <string>

#include "base/strings.h"

namespace kvorum::health {

inline constexpr int64_t kSecondsPerDay = int64_t{24} * 3600;

// Formats seconds since the Unix epoch according to RFC 3339.
inline std::string UtcTimeText(int64_t seconds) {
  return absl::FormatTime("%E4Y-%m-%dT%H:%M:%SZ", absl::FromUnixSeconds(seconds),
                          absl::UTCTimeZone());
}

// Returns whole days, such as "12 days", or "less than a day".
inline std::string TimeLeftText(int64_t seconds) {
  const int64_t days = seconds / kSecondsPerDay;
  return days == 0 ? "less than a day" : StrCat(days, days == 1 ? " day" : " days");
}

// Returns whole seconds, such as "1h2m3s", or "less than 1s".
inline std::string AgeText(int64_t milliseconds) {
  if (milliseconds < 1000) return "less than 1s";
  return absl::FormatDuration(absl::Seconds(milliseconds / 1000));
}

}  // namespace kvorum::health
