#pragma once
// Selects small SST files to merge, so that the number of files follows the amount of live data.
//
// A purge shrinks a file to its surviving rows. New revisions never overlap that file, and RocksDB
// compacts a level only when it is too large, so nothing else would ever combine such files.

#include <rocksdb/metadata.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/files/env.h"

namespace kvorum::mvcc {

// A file below this size is small.
inline constexpr uint64_t kSmallFileBytes = 4 << 20;
// Limits of one merge. They bound its duration, and its output fits one file of the target size.
inline constexpr size_t kMergeFilesMin = 4;
inline constexpr size_t kMergeFilesMax = 512;
inline constexpr uint64_t kMergeBytesMax = kMergeFilesMin * kSmallFileBytes;

// Returns pointers to adjacent small files of one level, in key order and with at most `max_bytes`
// in total. Returns an empty vector if no merge is worthwhile. Level 0 is left to RocksDB.
//
// No file makes up more than two thirds of a merge. A row's file therefore grows by half each time,
// and the number of times that the row is rewritten is logarithmic in kSmallFileBytes.
std::vector<const rocksdb::LiveFileMetaData*> PickSmallFiles(
    const std::vector<rocksdb::LiveFileMetaData>& files, uint64_t max_bytes);

// Returns the number of SST files in `directory`, or 0 if it cannot be listed.
size_t CountSstFiles(Env& env, const std::string& directory);

// Returns true if the SST files in `directory` would use over a quarter of the open-file limit.
bool HasTooManySstFiles(Env& env, const std::string& directory);

}  // namespace kvorum::mvcc
