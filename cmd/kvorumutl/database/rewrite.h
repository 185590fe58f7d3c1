#pragma once
// Copies a bbolt file or a store to a new, densely packed file, applying changes on the way. This
// replaces bbolt's in-place updates.
//
// The source is read once, and the result has the checksum of mvcc/boltfile/file_checksum.h.
// Unknown buckets and records are copied unchanged.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "base/files/env.h"
#include "base/status.h"

namespace kvorum::mvcc {
class Store;
}  // namespace kvorum::mvcc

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

// Receives the bytes written so far, and an estimate of the total. They are equal only in the last
// call. An error cancels the write.
using WriteProgress = std::function<Status(uint64_t done, uint64_t total)>;

// Like RewriteDatabase, for the committed rows of a store. REQUIRES: `change` names only etcd's
// buckets.
Status WriteStoreAsDatabase(const mvcc::Store& from, const DatabaseChange& change, File& to,
                            const WriteProgress& on_progress);

}  // namespace kvorum::utl
