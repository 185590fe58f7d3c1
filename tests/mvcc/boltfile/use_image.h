#pragma once
// Reads and checks arbitrary bytes as a bbolt file, and asserts the invariants that hold for any
// input.

#include <algorithm>
#include <string>

#include "base/check.h"
#include "mvcc/boltfile/checker.h"
#include "tests/mvcc/boltfile/bolt_image.h"

namespace kvorum::mvcc::boltfile {

// Reads all rows of a bucket. Keys must ascend and no byte may be returned twice, or a small file
// could produce unbounded output.
inline Status ReadBucket(const Reader& reader, const BucketInfo& info, size_t image_bytes) {
  size_t bytes = 0;
  std::string last;
  Cursor row = reader.NewCursor(info);
  for (row.SeekToFirst(); row.Valid(); row.Next()) {
    CHECK(row.key() > last);
    last = row.key();
    bytes += row.key().size() + row.value().size();
    CHECK_LE(bytes, image_bytes);
  }
  return row.status();
}

inline Status ReadBuckets(std::string_view image) {
  StringFile file(image);
  ASSIGN_OR_RETURN(const Reader reader, Reader::Open(file));
  for (const BucketInfo& info : reader.buckets()) {
    RETURN_IF_ERROR(ReadBucket(reader, info, image.size()));
  }
  // No read exceeds the file size, except for the first read of a meta page or a node.
  CHECK_LE(file.longest_read(), std::max(image.size(), kPageBytes));
  return absl::OkStatus();
}

// Returns the checker's result for the image. Aborts if the reader violates an invariant.
inline Status UseImage(std::string_view image) {
  StringFile file(image);
  const Status checked = Check(file).status();
  const Status read = ReadBuckets(image);
  CHECK(checked.ok() || absl::IsDataLoss(checked)) << checked;
  CHECK(read.ok() || absl::IsDataLoss(read)) << read;
  CHECK(read.ok() || !checked.ok()) << read;
  return checked;
}

}  // namespace kvorum::mvcc::boltfile
