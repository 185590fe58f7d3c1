#pragma once
// ReservingFileSystem wraps RocksDB's file system to improve how it allocates disk space.
//
// It reports an exceeded quota (EDQUOT) as a full disk. RocksDB recognizes only ENOSPC and would
// treat EDQUOT as a broken disk. It also preallocates SST files in small steps. RocksDB would
// preallocate a compaction's whole input size before writing the first row, which may be all the
// space that is left.
//
// An SST file that it may not create, as after a chown of the directory, counts as a full disk too.
// Nothing has been written then, and RocksDB can resume only after that error.

#include <rocksdb/file_system.h>

#include <memory>

namespace kvorum::mvcc {

std::shared_ptr<rocksdb::FileSystem> NewReservingFileSystem(
    const std::shared_ptr<rocksdb::FileSystem>& target);

// Returns true if the owner, mode or attributes of a file or directory have caused `status`.
bool IsAccessDenied(const rocksdb::Status& status);

// While set, creating an SST file on this thread fails with NoSpace.
void RefuseTablesHere(bool refuse);

}  // namespace kvorum::mvcc
