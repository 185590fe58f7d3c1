#pragma once
// Meta is the content of a meta page (page 0 or 1), which describes the rest of a bbolt file.
//
// A bbolt transaction writes new pages, syncs, and then overwrites the older meta page. After a
// crash or a copy at any moment, the file therefore has at least one valid meta page, and the pages
// reachable from it are intact. Follows go.etcd.io/bbolt internal/common/meta.go, db.go.

#include <cstdint>
#include <string>

#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/boltfile/format.h"

namespace kvorum::mvcc::boltfile {

struct Meta {
  uint32_t page_bytes = 0;
  PageId root = 0;  // Root page of the tree of buckets.
  uint64_t root_sequence = 0;
  PageId freelist = kNoFreelist;
  uint64_t pages = 0;  // Number of pages in the file. Any later bytes are ignored.
  uint64_t txid = 0;
};

// Returns the 64 bytes that follow the page header, including the checksum.
std::string EncodeMeta(const Meta& meta);
// Returns DataLoss with bbolt's message ("invalid database", "version mismatch" or "checksum
// error"), or if the page size or root page is impossible.
StatusOr<Meta> ParseMeta(std::string_view bytes);

// Returns the newest valid meta page. Returns DataLoss if there is none or the file is truncated.
StatusOr<Meta> ReadMeta(File& file);

// Zeroes both meta pages, so that every reader, including bbolt, reports "invalid database". `meta`
// is the newest meta page.
Status EraseMetas(File& file, const Meta& meta);

}  // namespace kvorum::mvcc::boltfile
