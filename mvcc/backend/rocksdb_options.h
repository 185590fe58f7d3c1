#pragma once
// The RocksDB configuration. The source file explains the settings, which are based on measurements
// with RocksDB 7.8.3. The files that it produces must stay readable by that version.

#include <rocksdb/options.h>

#include <memory>

#include "mvcc/backend/backend.h"

namespace kvorum::mvcc {

// `rocksdb_env` must outlive the database.
rocksdb::Options MakeRocksDbOptions(const BackendOptions& options, rocksdb::Env* rocksdb_env);
// Makes RocksDB open SST files on demand, and disables its background compactions.
void KeepFewFilesOpen(rocksdb::Options* options);
// Returns the options for DB::CompactFiles. Its defaults ignore the database's options: they write
// one file of unlimited size, with a different compression.
rocksdb::CompactionOptions MakeCompactionOptions();

}  // namespace kvorum::mvcc
