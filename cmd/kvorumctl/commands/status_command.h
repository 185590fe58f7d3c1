#pragma once
// `kvorumctl status`.

#include "cmd/cli/command.h"
#include "cmd/kvorumctl/commands/online_command.h"

namespace kvorum::ctl {

// The exit codes for the most severe finding. They differ from all of etcdctl's, so that a script
// can tell a problem of the cluster from a failure of the command.
inline constexpr int kExitWarning = 10;
inline constexpr int kExitCritical = 11;

cli::Ending RunStatus(const OnlineInvocation& online);

}  // namespace kvorum::ctl
