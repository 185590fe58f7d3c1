#pragma once
// Parses --prefix-quota.

#include <string_view>
#include <vector>

#include "base/status.h"
#include "features/prefix_quota/options.h"

namespace kvorum::flags {

// Parses entries "PREFIX=BYTES" between commas or line breaks, and returns the quotas sorted by
// prefix. Returns InvalidArgument with a message that names the flag and the invalid entry.
StatusOr<prefix_quota::Quotas> ParsePrefixQuotas(std::string_view text);

}  // namespace kvorum::flags
