#pragma once
// Decides whether a difference between two members' hashes proves corruption.

#include "mvcc/mvcc.h"
#include "mvcc/store/hash.h"

namespace kvorum::server {

// Returns true if every intact member computes the same hash as `own` at its revisions. Without a
// live key, the rows up to the previous compaction may or may not be included (hash.h).
inline bool IsConclusive(const mvcc::CompactionHash& own) {
  return own.has_keys || own.compacted == mvcc::kNeverCompacted;
}

}  // namespace kvorum::server
