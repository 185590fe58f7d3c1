#pragma once
// `kvorumctl restore-keys`.

#include <vector>

#include "cmd/cli/command.h"
#include "cmd/kvorumctl/commands/online_command.h"

namespace kvorum::ctl {

std::vector<cli::FlagSpec> RestoreKeysFlags();

cli::Ending RunRestoreKeys(const OnlineInvocation& online);

}  // namespace kvorum::ctl
