#pragma once
// `kvorumctl restore-keys`.

#include <vector>

#include "cli/command.h"
#include "ctl/commands/online_command.h"

namespace kvorum::ctl {

std::vector<cli::FlagSpec> RestoreKeysFlags();

cli::Ending RunRestoreKeys(const OnlineInvocation& online);

}  // namespace kvorum::ctl
