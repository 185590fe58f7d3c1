#pragma once
// Parses --since and --until.

#include <absl/time/time.h>

#include <optional>
#include <string>

#include "base/status.h"
#include "cmd/kvorumctl/history/query.h"

namespace kvorum::ctl::history {

// Returns the local time zone. If TZ is a POSIX rule such as JST-9, it returns the current offset.
absl::TimeZone UserTimeZone();

// Sets the bounds of `query` from the flags that are given. A value is an RFC 3339 time, a date
// with an optional time of day, a time of day, a duration before `now`, "today" or "yesterday".
// Values without a zone are in `zone`. Returns InvalidArgument with the accepted forms.
Status ParseTimeBounds(const std::optional<std::string>& since,
                       const std::optional<std::string>& until, absl::Time now, absl::TimeZone zone,
                       Query* query);

}  // namespace kvorum::ctl::history
