#pragma once
// `check`: prints the findings of directory_check.h. Exits with 0 if there is no damage, 1 if there
// is or the directory cannot be read, and 2 if a server is running on the directory.

#include "cmd/cli/command.h"

namespace kvorum::utl {

cli::Command CheckCommand();

}  // namespace kvorum::utl
