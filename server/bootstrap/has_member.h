#pragma once
// HasMember: checks whether a data directory already holds a member's identity and membership.

#include "base/files/env.h"
#include "server/config.h"

namespace kvorum::server {

// Returns false if the plan of a start is to create the member, for which it needs the initial
// cluster. Reads the WAL only if there is neither a backend nor a bbolt file.
bool HasMember(const Config& config, Env& env);

}  // namespace kvorum::server
