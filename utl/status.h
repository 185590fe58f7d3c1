#pragma once
// `snapshot status`: what is in a database file, after a check that it is whole.

#include <cstdint>
#include <string>

#include "base/env.h"
#include "base/status.h"
#include "utl/command.h"

namespace kvorum::utl {

struct DatabaseStatus {
  uint32_t hash = 0;         // CRC-32C over names of buckets, keys and values
  int64_t revision = 0;      // of the last change
  uint64_t total_keys = 0;   // that are there
  uint64_t total_bytes = 0;  // of the pages
  std::string version;       // of the storage; "" before etcd 3.6
};

// Reads the file twice. Memory: the live keys, a bit a page, and the reader's. DataLoss with what
// is wrong.
StatusOr<DatabaseStatus> ReadDatabaseStatus(File& file);

// `extended` adds --require-hash, which etcdutl does not have.
Command StatusCommand(bool extended);

}  // namespace kvorum::utl
