#pragma once
// Durations in Go's notation ("1h0m0.5s"), as used in log lines, flags, the configuration file and
// the compactor. Follows Go's time.Duration.String and time.ParseDuration.

#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/status.h"

namespace kvorum {

// Returns, for example, "0s", "1.5µs", "20ms", "1m0.25s" or "-2h0m0s".
std::string FormatGoDuration(Duration duration);

// Parses an optional sign and one or more decimal numbers, each with a unit (ns, us, µs, ms, s, m,
// h). "0" needs no unit. Returns InvalidArgument with Go's message, such as
// `time: missing unit in duration "5"`.
StatusOr<Duration> ParseGoDuration(std::string_view text);

}  // namespace kvorum
