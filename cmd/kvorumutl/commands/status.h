#pragma once
// `snapshot status` checks the integrity of a bbolt file and summarizes its contents.

#include <cstdint>
#include <string>

#include "base/files/env.h"
#include "base/status.h"
#include "cmd/cli/command.h"

namespace kvorum::utl {

struct DatabaseStatus {
  uint32_t hash = 0;         // CRC-32C of the bucket names, keys and values.
  int64_t revision = 0;      // The revision of the last change.
  uint64_t total_keys = 0;   // The number of live keys.
  uint64_t total_bytes = 0;  // The total size of the pages.
  std::string version;       // The storage version, or "" before etcd 3.6.
};

// Reads the file twice. Memory use is the live keys, one bit per page, and the reader's state.
// Returns DataLoss, describing the damage, if the check fails.
StatusOr<DatabaseStatus> ReadDatabaseStatus(File& file);

// `extended` adds --require-hash, which etcdutl does not have.
cli::Command StatusCommand(bool extended);

}  // namespace kvorum::utl
