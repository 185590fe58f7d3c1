#pragma once
// Copies a bbolt file to a new, densely packed file, applying changes on the way. This replaces
// bbolt's in-place updates.
//
// The source is read twice, as the writer requires (mvcc/boltfile/writer.h). Unknown buckets and
// records are copied unchanged.

#include <map>
#include <optional>
#include <string>

#include "base/files/env.h"
#include "base/status.h"

namespace kvorum::utl {

struct BucketChange {
  // Drops all existing records of the bucket.
  bool clear = false;
  // The records to put. A value of nullopt deletes its key.
  std::map<std::string, std::optional<std::string>, std::less<>> rows = {};
};
// Changes by bucket name. Every named bucket exists afterwards, even if it is empty.
using DatabaseChange = std::map<std::string, BucketChange, std::less<>>;

// Writes the result to `to`, which must be empty, and does not sync it. Memory use is the change, a
// 1 MiB buffer, and the state of the reader and writer. Returns DataLoss if `from` is damaged, or
// an I/O error.
Status RewriteDatabase(File& from, const DatabaseChange& change, File& to);

}  // namespace kvorum::utl
