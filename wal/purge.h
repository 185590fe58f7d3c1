#pragma once
// Deletes old WAL segments, which their locks protect, and old snapshot files, which have no locks.
// Follows etcd client/pkg/fileutil/purge.go.

#include <string>
#include <string_view>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"

namespace kvorum::wal {

// Returns true if `name` is "<16 hex digits>-<16 hex digits><suffix>", the form of WAL segments and
// snapshot files.
bool IsNumberedName(std::string_view name, std::string_view suffix);

// Deletes one WAL segment. Returns false, and keeps the file, if it cannot be locked.
StatusOr<bool> PurgeSegment(Env& env, const std::string& path);

// Deletes the oldest files with a numbered name until at most `max_files` remain; 0 means
// unlimited. Other files are neither counted nor deleted. Returns the deleted names. The deletions
// are not synced, because a file that reappears after a crash is simply purged again.
StatusOr<std::vector<std::string>> PurgeFiles(Env& env, const std::string& dir,
                                              std::string_view suffix, size_t max_files);

}  // namespace kvorum::wal
