#pragma once
// The RocksDB configuration. The source file explains the settings, which are based on measurements
// with RocksDB 7.8.3. The files that it produces must stay readable by that version.

#include <rocksdb/db.h>
#include <rocksdb/options.h>
#include <rocksdb/version.h>

#include <memory>
#include <string>

#include "mvcc/backend/backend.h"

#define KVORUM_ROCKSDB_SINCE(major, minor) \
  (ROCKSDB_MAJOR > (major) || (ROCKSDB_MAJOR == (major) && ROCKSDB_MINOR >= (minor)))

namespace kvorum::mvcc {

// `rocksdb_env` must outlive the database.
rocksdb::Options MakeRocksDbOptions(const BackendOptions& options, rocksdb::Env* rocksdb_env);
// Makes RocksDB open SST files on demand, and disables its background compactions.
void KeepFewFilesOpen(rocksdb::Options* options);
// Returns the options for DB::CompactFiles. Its defaults ignore the database's options: they write
// one file of unlimited size, with a different compression.
rocksdb::CompactionOptions MakeCompactionOptions();

// Calls DB::Open or DB::OpenForReadOnly, whose signatures depend on the version of RocksDB.
enum class DbAccess { kReadWrite, kReadOnly };
rocksdb::Status OpenDb(const rocksdb::Options& options, const std::string& directory,
                       DbAccess access, std::unique_ptr<rocksdb::DB>* db);

}  // namespace kvorum::mvcc
