#pragma once
// The ObjectStore of a file:// URL. It runs the calls of an ObjectDirectory through TimedCalls, so
// that a hung mount blocks no caller for longer than a timeout and does not prevent a shutdown.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/files/env.h"
#include "features/backup/store/object_store.h"

namespace kvorum::backup {

struct FileStoreOptions {
  // The limit for one listing, one deletion, one read, or writing and syncing a few MiB.
  Duration timeout = std::chrono::seconds(60);
  std::optional<uint64_t> reserve_bytes;  // See ObjectDirectory.
};

// A call that was abandoned may use `env` after the store is destroyed.
std::unique_ptr<ObjectStore> NewFileStore(Env& env, const std::string& root,
                                          const FileStoreOptions& options = {});

}  // namespace kvorum::backup
