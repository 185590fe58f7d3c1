#pragma once
// Builds the tool's command tree.

#include <string>

#include "cmd/cli/command.h"

namespace kvorum::utl {

// Returns the root command. `name` is the program's name; "etcdutl" omits kvorum's extensions.
cli::Command EtcdutlCommands(const std::string& name);

}  // namespace kvorum::utl
