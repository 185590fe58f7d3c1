#pragma once
// `kvorumctl drain`.

#include <vector>

#include "cmd/cli/command.h"
#include "cmd/kvorumctl/commands/online_command.h"

namespace kvorum::ctl {

std::vector<cli::FlagSpec> DrainFlags();
cli::Ending RunDrain(const OnlineInvocation& online);

}  // namespace kvorum::ctl
