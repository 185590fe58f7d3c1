#pragma once
// Parses --prefix-quota.

#include <string_view>
#include <vector>

#include "base/status.h"
#include "server/config.h"

namespace kvorum::flags {

// Parses entries "PREFIX=BYTES" between commas or line breaks, and returns the quotas sorted by
// prefix. Returns InvalidArgument with a message that names the flag and the invalid entry.
StatusOr<std::vector<server::PrefixQuota>> ParsePrefixQuotas(std::string_view text);

}  // namespace kvorum::flags
