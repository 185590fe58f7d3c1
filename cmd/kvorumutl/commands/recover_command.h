#pragma once
// The recovery commands, which the running server executes (server/datadir/local_request.h).

#include <string>
#include <vector>

#include "cmd/cli/command.h"

namespace kvorum::utl {

// Adds the flags that both commands have, such as --data-dir and --yes, to `flags`.
cli::Command RecoveryCommand(const std::string& name, const std::string& summary,
                             std::vector<cli::FlagSpec> flags = {});

}  // namespace kvorum::utl
