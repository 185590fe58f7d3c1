#pragma once
// The keys under a prefix at one revision, and how they are read from a cluster or a snapshot.

#include <cstdint>
#include <map>
#include <string>

#include "base/files/env.h"
#include "base/status.h"
#include "cmd/kvorumctl/restore/cluster.h"

namespace kvorum::ctl::restore {

struct Entry {
  std::string value;
  int64_t lease = 0;
  int64_t mod_revision = 0;
};

struct KeySet {
  int64_t revision = 0;
  std::map<std::string, Entry> keys;
};

// In all of these, an empty prefix selects all keys.

// Reads in pages. Fails if `revision` is in the future, or is compacted before the last page.
StatusOr<KeySet> ReadRevision(Cluster& cluster, const std::string& prefix, int64_t revision);
// Reads the current revision in pages, and starts again if it is compacted meanwhile.
StatusOr<KeySet> ReadCurrent(Cluster& cluster, const std::string& prefix);
// Reads a bbolt file, and verifies its SHA-256 hash if it ends in one.
StatusOr<KeySet> ReadSnapshot(Env& env, const std::string& path, const std::string& prefix);

}  // namespace kvorum::ctl::restore
