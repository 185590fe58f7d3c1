#pragma once
// Adapts kvorum's Env to a rocksdb::FileSystem, so that tests can run the whole store on a
// simulated disk that loses unsynced writes.

#include <rocksdb/file_system.h>

#include <chrono>
#include <memory>

#include "base/files/env.h"

namespace kvorum::mvcc {

// Returns RocksDB's own file system for PosixEnv(), because it supports readahead and preallocation
// hints that Env lacks, and the adapter for any other Env. `env` must outlive the result.
std::shared_ptr<rocksdb::FileSystem> NewEnvFileSystem(Env& env);
// Returns the adapter, even for PosixEnv().
std::shared_ptr<rocksdb::FileSystem> NewAdapterFileSystem(Env& env);

// An SST read with this ReadOptions::io_timeout uses File::TryReadAt, and fails with TimedOut
// instead of waiting for the disk.
inline constexpr std::chrono::microseconds kNoWaitForDisk{1};
// Wraps `rest` so that SST files are read through the adapter. It must be the outermost layer,
// because RocksDB's own file system ignores timeouts and that of an EnvWrapper does not forward
// them.
std::shared_ptr<rocksdb::FileSystem> WithTableReadsFrom(
    Env& env, const std::shared_ptr<rocksdb::FileSystem>& rest);

}  // namespace kvorum::mvcc
