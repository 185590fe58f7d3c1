#pragma once
// Starts the program again in the same process, so that no supervisor is needed.

#include "base/status.h"

namespace kvorum {

// Returns only if it fails. REQUIRES: the server has closed its files and ports.
Status Restart(char** argv);

}  // namespace kvorum
