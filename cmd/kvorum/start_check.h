#pragma once
// A spare may wait for months, and must not find out that it cannot start when it is needed.

#include "base/status.h"
#include "cmd/kvorum/flags/flags.h"
#include "server/config.h"

namespace kvorum {

// Checks the files that a start opens only after --auto-join has waited: the member's directories,
// the audit log, the JWT keys and the client TLS files. The peer TLS files and the backup's keys
// are loaded earlier. It leaves no file or directory behind, so it cannot hide a later mount.
Status CheckStartAfterWaiting(const server::Config& config, const flags::Outcome& flags);

}  // namespace kvorum
