#pragma once
// `kvorumctl usage`.

#include <vector>

#include "cmd/cli/command.h"
#include "cmd/kvorumctl/commands/online_command.h"

namespace kvorum::ctl {

std::vector<cli::FlagSpec> UsageFlags();
cli::Ending RunUsage(const OnlineInvocation& online);

}  // namespace kvorum::ctl
