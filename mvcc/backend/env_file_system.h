#pragma once
// RocksDB's files on our Env, so that tests put a disk that forgets under the whole store.

#include <rocksdb/file_system.h>

#include <chrono>
#include <memory>

#include "base/env.h"

namespace kvorum::mvcc {

// `env` must outlive the result. For PosixEnv() this is RocksDB's own file system, which knows
// readahead and preallocation hints that Env does not offer; for any other Env an adapter through
// which every access goes.
std::shared_ptr<rocksdb::FileSystem> NewEnvFileSystem(Env& env);
// The adapter in any case.
std::shared_ptr<rocksdb::FileSystem> NewAdapterFileSystem(Env& env);

// A read of a table with this timeout (ReadOptions::io_timeout) is the adapter's File::TryReadAt,
// and may end in TimedOut.
inline constexpr std::chrono::microseconds kNoWaitForDisk{1};
// Reads tables through the adapter. It has to be outermost: RocksDB's own file system takes no heed
// of timeouts, and an EnvWrapper's does not pass them on.
std::shared_ptr<rocksdb::FileSystem> WithTableReadsFrom(
    Env& env, const std::shared_ptr<rocksdb::FileSystem>& rest);

}  // namespace kvorum::mvcc
