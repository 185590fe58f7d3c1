#pragma once
// `kvorumctl usage`.

#include <vector>

#include "cli/command.h"
#include "ctl/commands/online_command.h"

namespace kvorum::ctl {

std::vector<cli::FlagSpec> UsageFlags();
cli::Ending RunUsage(const OnlineInvocation& online);

}  // namespace kvorum::ctl
