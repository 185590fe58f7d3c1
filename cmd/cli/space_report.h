#pragma once
// The flags and the output that `kvorumctl usage` and `kvorumutl usage` share.

#include <string>
#include <vector>

#include "base/status.h"
#include "cmd/cli/command.h"
#include "proto/usage.pb.h"

namespace kvorum::cli {

std::vector<FlagSpec> SpaceReportFlags();

// Builds the request from the values of SpaceReportFlags. The caller must still validate it.
StatusOr<kvorumpb::UsageRequest> SpaceReportRequest(const FlagValues& flags,
                                                    const std::string& prefix);

// These escape all keys. The JSON is ASCII on one line.
std::string SpaceReportText(const kvorumpb::UsageResponse& usage);
std::string SpaceReportJson(const kvorumpb::UsageResponse& usage);

}  // namespace kvorum::cli
