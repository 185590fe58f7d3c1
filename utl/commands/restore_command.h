#pragma once
// The command-line interface of `snapshot restore`. restore.h implements the restore.

#include "utl/cli/command.h"

namespace kvorum::utl {

Command RestoreCommand();

}  // namespace kvorum::utl
