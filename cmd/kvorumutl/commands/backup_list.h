#pragma once
// `backup list` shows the restorable ranges of a continuous backup and the gaps between them. It
// reads only the names of objects, so it needs no key.

#include "cmd/cli/command.h"

namespace kvorum::utl {

cli::Command BackupListCommand();

}  // namespace kvorum::utl
