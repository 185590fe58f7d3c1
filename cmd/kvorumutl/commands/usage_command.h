#pragma once
// `usage` shows which prefixes and keys fill a snapshot, as `kvorumctl usage` does for a cluster.

#include "cmd/cli/command.h"

namespace kvorum::utl {

cli::Command UsageCommand();

}  // namespace kvorum::utl
