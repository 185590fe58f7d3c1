#pragma once
// The RocksDB implementation of Iterator, over a key range in one bucket or over all buckets.

#include <rocksdb/db.h>

#include <memory>
#include <string>

#include "mvcc/backend/backend.h"

namespace kvorum::mvcc {

// The bounds are backend keys, and `upper` is exclusive. Seek searches in `seek_bucket`, except
// that Seek("") moves to `lower`.
struct ReadTxOptions {
  std::string lower;
  std::string upper;
  Bucket seek_bucket = Bucket::kKey;
  Reading reading = Reading::kLookups;
};

// Returns an iterator at the first row. `db` must outlive it.
std::unique_ptr<Iterator> NewReadTx(rocksdb::DB& db, ReadTxOptions options);

}  // namespace kvorum::mvcc
