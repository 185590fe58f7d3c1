#pragma once
// Computes the UsageResponse that a server would give for a bbolt file.

#include "base/files/env.h"
#include "base/status.h"
#include "proto/usage.pb.h"

namespace kvorum::utl {

// Reads the file once, and keeps the keys under the prefix in memory, but not their values. Returns
// DataLoss for a damaged file. REQUIRES: `request` is normalized (mvcc/usage/usage_report.h).
StatusOr<kvorumpb::UsageResponse> MeasureFileUsage(File& file,
                                                   const kvorumpb::UsageRequest& request);

}  // namespace kvorum::utl
