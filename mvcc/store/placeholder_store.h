#pragma once
// Creates a placeholder store that has no rows or files, but reports the revision and size of
// `former`. It serves status requests when a store's files must be deleted before its replacement
// can be built.
//
// The caller must ensure that the placeholder is not read, written or watched.

#include <memory>

#include "base/status.h"
#include "mvcc/store/store.h"

namespace kvorum::mvcc {

StatusOr<std::unique_ptr<Store>> NewPlaceholderStore(const Store& former);

}  // namespace kvorum::mvcc
