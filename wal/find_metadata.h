#pragma once
// Identifies a WAL that may be corrupt or incomplete.

#include <optional>
#include <string>

#include "base/files/env.h"
#include "wal/wal.h"

namespace kvorum::wal {

// Returns the metadata of the newest segment in `dir` whose header is readable, or nullopt if there
// is no such segment. It takes no lock and modifies nothing.
std::optional<Metadata> FindMetadata(Env& env, const std::string& dir);

// Returns true if the WAL in `dir` provably has a hard state with a term above `term`. It reads
// only up to that record, takes no lock and modifies nothing.
bool HasTermAbove(Env& env, const std::string& dir, Term term);

}  // namespace kvorum::wal
