#pragma once
// Builds the tool's command tree.

#include <string>

#include "utl/cli/command.h"

namespace kvorum::utl {

// Returns the root command. `name` is the program's name; "etcdutl" omits kvorum's extensions.
Command EtcdutlCommands(const std::string& name);

// Converts an error to a command result with the exit code `code`.
Ending ErrorEnding(const Status& status, int code = kExitError);

}  // namespace kvorum::utl
