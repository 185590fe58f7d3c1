#pragma once
// Parses the sizes in kvorum's own settings.

#include <cstdint>
#include <string_view>

#include "base/status.h"

namespace kvorum::flags {

// Parses a decimal number with an optional unit, such as 4096, 500MB, 1.5 GiB or 512Mi. Returns
// InvalidArgument with the cause, also for a unit such as G, which other programs read as either GB
// or GiB.
StatusOr<int64_t> ParseByteSize(std::string_view text);

}  // namespace kvorum::flags
