#pragma once
// A running member exits when it reads damaged data from its own disk, so that it neither serves
// that data nor remains a leader that cannot catch up its followers.

#include "base/status.h"

namespace kvorum::server {

// Logs `status` and exits with code 1 if it is DataLoss; otherwise does nothing. Only for errors
// from the member's own backend, never for data received from a peer or a client.
void ExitIfStoreDamaged(const Status& status);

// Logs `status`, an error from reading synced WAL records, and exits with code 1.
[[noreturn]] void ExitOnDamagedWal(const Status& status);

}  // namespace kvorum::server
