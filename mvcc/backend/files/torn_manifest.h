#pragma once
// Lets RocksDB open a database after a power cut has torn the last append to its MANIFEST.
//
// RocksDB ignores a last record that is cut short, but reports one with a missing sector as
// corruption. This file system hides such a record from readers, without changing the file.
//
// Later damage to a synced record can look the same, and a writable open deletes the SST files that
// the MANIFEST does not list. So callers must first open read-only, and check that the WAL has
// every entry that the backend lacks (server/bootstrap/start_plan.h).

#include <rocksdb/file_system.h>

#include <cstddef>
#include <memory>
#include <optional>
#include <string_view>

namespace kvorum::mvcc {

std::shared_ptr<rocksdb::FileSystem> WithoutTornManifestTail(
    const std::shared_ptr<rocksdb::FileSystem>& target);

// Returns the offset of the first invalid record in `tail` if it looks torn: its part of some
// sector is all zeros, and no intact record after it can add an SST file. `tail` is the end of a
// MANIFEST, from a boundary of its 32 KiB blocks.
std::optional<size_t> FindTornManifestRecord(std::string_view tail);

}  // namespace kvorum::mvcc
