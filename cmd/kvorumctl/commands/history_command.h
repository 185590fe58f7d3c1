#pragma once
// `kvorumctl history`.

#include <vector>

#include "cmd/cli/command.h"
#include "cmd/kvorumctl/commands/online_command.h"

namespace kvorum::ctl {

std::vector<cli::FlagSpec> HistoryFlags();
cli::Ending RunHistory(const OnlineInvocation& online);

}  // namespace kvorum::ctl
