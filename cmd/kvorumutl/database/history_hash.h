#pragma once
// Computes the HashKV response that a server would give for a bbolt file.

#include <cstdint>

#include "base/files/env.h"
#include "base/status.h"
#include "base/types.h"

namespace kvorum::utl {

struct HistoryHash {
  uint32_t hash = 0;
  Revision hashed;
  Revision compacted;  // -1 if never compacted. An unfinished compaction counts.
};

// Hashes the history up to `revision`, or all of it if that is 0. Returns OutOfRange with etcd's
// message for a compacted or future revision, and DataLoss for a damaged file. Reads the `key`
// bucket twice, and keeps the keys but not the values in memory.
StatusOr<HistoryHash> HashHistory(File& file, Revision revision);

}  // namespace kvorum::utl
