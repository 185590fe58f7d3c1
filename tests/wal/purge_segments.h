#pragma once
// Purges a WAL in tests that have no WalPurger.

#include <string>
#include <vector>

#include "wal/purge.h"

namespace kvorum::wal {

// Deletes the oldest segments until at most `max_files` remain, but stops at the first locked one.
// Returns the deleted names.
inline StatusOr<std::vector<std::string>> PurgeSegments(Env& env, const std::string& dir,
                                                        size_t max_files) {
  ASSIGN_OR_RETURN(std::vector<std::string> names, env.List(dir));
  std::erase_if(names, [](const std::string& name) { return !IsNumberedName(name, ".wal"); });
  size_t count = 0;
  for (; count + max_files < names.size(); ++count) {
    ASSIGN_OR_RETURN(const bool purged, PurgeSegment(env, JoinPath(dir, names[count])));
    if (!purged) break;
  }
  names.resize(count);
  return names;
}

}  // namespace kvorum::wal
