#pragma once
// `kvorumctl top`.

#include <vector>

#include "cmd/cli/command.h"
#include "cmd/kvorumctl/commands/online_command.h"

namespace kvorum::ctl {

std::vector<cli::FlagSpec> TopFlags();
cli::Ending RunTop(const OnlineInvocation& online);

}  // namespace kvorum::ctl
