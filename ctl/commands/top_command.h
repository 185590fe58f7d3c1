#pragma once
// `kvorumctl top`.

#include <vector>

#include "cli/command.h"
#include "ctl/commands/online_command.h"

namespace kvorum::ctl {

std::vector<cli::FlagSpec> TopFlags();
cli::Ending RunTop(const OnlineInvocation& online);

}  // namespace kvorum::ctl
