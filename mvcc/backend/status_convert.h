#pragma once
// Conversions between rocksdb::Status and Status. Internal to mvcc/backend/.

#include <rocksdb/io_status.h>
#include <rocksdb/status.h>

#include "base/status.h"

namespace kvorum::mvcc {

// Returns ResourceExhausted for a full disk, Unavailable for a transient error, DataLoss for
// corruption, NotFound for a missing row or file, and Internal for anything else. DataLoss is also
// reported to the corruption handler (corruption.h).
Status FromRocksDb(const rocksdb::Status& status);
rocksdb::IOStatus ToRocksDb(const Status& status);

}  // namespace kvorum::mvcc
