#pragma once
// Returns an incomplete store (store_version.h) to an earlier version, or to an empty store.
//
// All of its files are first kept in member/store-<n>.incomplete/. SST files are immutable, so they
// are kept as hard links if the file system allows that. Only then is the store changed, in place,
// so that STORE and a symbolic link to another volume stay valid. A crash leaves the store either
// rolled back or still incomplete, with the same newest complete version.

#include <optional>
#include <string>

#include "base/status.h"
#include "mvcc/backend/directory/store_dir.h"
#include "mvcc/backend/directory/store_version.h"

namespace kvorum::mvcc {

// Keeps the current store's files, and returns the new directory, which is durable.
StatusOr<std::string> KeepIncompleteStore(Env& env, const std::string& member_dir);

// Durably makes `version`, or else an empty store, the contents of the current store.
// REQUIRES: KeepIncompleteStore has succeeded, and the store is not open.
Status RollBackStore(const StoreDirOptions& options, const std::optional<StoreVersion>& version);

}  // namespace kvorum::mvcc
