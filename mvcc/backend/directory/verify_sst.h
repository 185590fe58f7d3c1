#pragma once
// Verifies the checksum of every block of a backend's SST files, without modifying anything.

#include <string>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"

namespace kvorum::mvcc {

// Returns the paths of the SST files that the backend in `directory` consists of. Fails if the
// backend cannot be opened. Other SST files there are leftovers of a crash and may be incomplete.
StatusOr<std::vector<std::string>> ListLiveSstFiles(Env& env, const std::string& directory);

// Reads the whole file in bounded memory. Returns DataLoss for the first damaged block.
Status VerifySstFile(Env& env, const std::string& path);

// Returns the paths of the SST files in `directory` whose metadata cannot be read, including any
// that a crash left incomplete. Reads no data blocks.
std::vector<std::string> FindUnreadableSstFiles(Env& env, const std::string& directory);

}  // namespace kvorum::mvcc
