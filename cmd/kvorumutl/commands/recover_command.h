#pragma once
// The recovery commands, which the running server executes (server/datadir/local_request.h).

#include <string>
#include <vector>

#include "cmd/cli/command.h"

namespace kvorum::utl {

// Adds --data-dir, --yes, --bump-revision and --mark-compacted to `flags`.
cli::Command RecoveryCommand(const std::string& name, const std::string& summary,
                             std::vector<cli::FlagSpec> flags = {});

}  // namespace kvorum::utl
