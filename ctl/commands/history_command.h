#pragma once
// `kvorumctl history`.

#include <vector>

#include "cli/command.h"
#include "ctl/commands/online_command.h"

namespace kvorum::ctl {

std::vector<cli::FlagSpec> HistoryFlags();
cli::Ending RunHistory(const OnlineInvocation& online);

}  // namespace kvorum::ctl
