#pragma once
// `kvorumctl may-stop`.

#include "cmd/kvorumctl/commands/online_command.h"

namespace kvorum::ctl {

std::vector<cli::FlagSpec> MayStopFlags();
cli::Ending RunMayStop(const OnlineInvocation& online);

}  // namespace kvorum::ctl
