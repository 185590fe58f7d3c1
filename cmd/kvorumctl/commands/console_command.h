#pragma once
// `kvorumctl console`.

#include <vector>

#include "cmd/cli/command.h"
#include "cmd/kvorumctl/commands/online_command.h"

namespace kvorum::ctl {

std::vector<cli::FlagSpec> ConsoleFlags();
// Runs until SIGINT or SIGTERM.
cli::Ending RunConsole(const OnlineInvocation& online);

}  // namespace kvorum::ctl
