#pragma once
// The RocksDB implementation of Checkpoint: the SST files of the current version, the prefix of the
// MANIFEST that ends with that version, and a CURRENT file that names the MANIFEST.
//
// An iterator pins the files.

#include <rocksdb/db.h>

#include <cstdint>
#include <memory>
#include <string>

#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/backend/backend.h"

namespace kvorum::mvcc {

// Returns a checkpoint of the flushed commits of `db`, whose files are in `directory`. `db` and
// `env` must outlive it.
StatusOr<std::unique_ptr<Checkpoint>> NewRocksDbCheckpoint(rocksdb::DB& db, Env& env,
                                                           const std::string& directory,
                                                           uint64_t origin);

}  // namespace kvorum::mvcc
