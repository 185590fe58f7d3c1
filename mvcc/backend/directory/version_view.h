#pragma once
// A read-only Env in which a store's CURRENT and MANIFEST are those of an earlier version. It lets
// RocksDB open that version without a change on disk.

#include <memory>
#include <string>

#include "base/files/env.h"
#include "mvcc/backend/directory/store_version.h"

namespace kvorum::mvcc {

// `env` must outlive the result, and the result must outlive every backend that is opened on it.
std::unique_ptr<Env> NewVersionView(Env& env, const std::string& dir, const StoreVersion& version);

}  // namespace kvorum::mvcc
