#pragma once
// Adapts kvorum's Env to a rocksdb::FileSystem. RocksDB accesses files only through it, so the
// backend stays in its pinned directory (base/files/pinned_env.h), and tests can run the whole
// store on a simulated disk that loses unsynced writes.

#include <rocksdb/file_system.h>

#include <chrono>
#include <memory>

#include "base/files/env.h"

namespace kvorum::mvcc {

// `env` must outlive the result.
std::shared_ptr<rocksdb::FileSystem> NewEnvFileSystem(Env& env);

// An SST read with this ReadOptions::io_timeout uses File::TryReadAt, and fails with TimedOut
// instead of waiting for the disk.
inline constexpr std::chrono::microseconds kNoWaitForDisk{1};
// Wraps `rest` so that SST files are read through the adapter. It must be the outermost layer,
// because the file system of an EnvWrapper does not forward timeouts.
std::shared_ptr<rocksdb::FileSystem> WithTableReadsFrom(
    Env& env, const std::shared_ptr<rocksdb::FileSystem>& rest);

}  // namespace kvorum::mvcc
