#pragma once
// `kvorumctl bug-report`.

#include "cmd/kvorumctl/commands/online_command.h"

namespace kvorum::ctl {

cli::Ending RunBugReport(const OnlineInvocation& online);

}  // namespace kvorum::ctl
