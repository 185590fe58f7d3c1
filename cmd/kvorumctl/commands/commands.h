#pragma once
// Builds the tool's command tree.

#include "cmd/cli/command.h"
#include "cmd/kvorumctl/client/host.h"

namespace kvorum::ctl {

// Returns the root command. `host` must outlive it.
cli::Command KvorumctlCommands(const Host& host);

}  // namespace kvorum::ctl
