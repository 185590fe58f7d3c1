#pragma once
// Decides from the configured prefixes which operations on keys are recorded.

#include <string_view>

#include "features/audit/options.h"
#include "features/audit/record.h"

namespace kvorum::audit {

// Returns true if one excluded prefix covers the whole range. A range that reaches beyond the
// prefix is not excluded.
bool IsExcluded(const Options& options, std::string_view key, std::string_view range_end = {});

// Returns true if `op` is not excluded, and is a write or overlaps a read prefix.
bool IsAudited(const Options& options, const KeyOp& op);

}  // namespace kvorum::audit
