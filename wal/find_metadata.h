#pragma once
// FindMetadata identifies the member and the cluster of a WAL that may be corrupt.

#include <optional>
#include <string>

#include "base/files/env.h"
#include "wal/wal.h"

namespace kvorum::wal {

// Returns the metadata of the newest segment in `dir` whose header is readable, or nullopt if there
// is no such segment. It takes no lock and modifies nothing.
std::optional<Metadata> FindMetadata(Env& env, const std::string& dir);

}  // namespace kvorum::wal
