#pragma once
// Between RocksDB's status and ours, both ways. Only for files of mvcc/backend/.

#include <rocksdb/io_status.h>
#include <rocksdb/status.h>

#include "base/status.h"

namespace kvorum::mvcc {

// ResourceExhausted: the disk has no room for it. Unavailable: not now, and it may be tried again.
// DataLoss: what is stored is damaged. NotFound: there is no such row or file. Internal: all else.
// DataLoss is also reported to the corruption handler (corruption.h).
Status FromRocksDb(const rocksdb::Status& status);
rocksdb::IOStatus ToRocksDb(const Status& status);

}  // namespace kvorum::mvcc
