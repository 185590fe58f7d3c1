#pragma once
// Writer streams a bbolt file from sorted rows, using little memory.
//
// The meta pages come first in the file but record its size, so the rows are processed twice: once
// to size the file and once to write it. The layout depends only on the lengths of keys and values,
// which must be the same in both passes:
//
//   Writer sizing;
//   ... sizing.StartBucket(...), sizing.Add(...) for all rows ...
//   const FileLayout layout = *sizing.Finish();
//   Announce(layout.bytes());
//   Writer writer(layout, sink);
//   ... the same rows ...
//   RETURN_IF_ERROR(writer.Finish().status());
//
// The result is like a compacted bbolt file: nodes are full, small buckets are inline, and there
// are no free pages. It has an empty freelist, so that bbolt need not walk the trees to open it.
// The same rows always produce the same file. Memory use is one page plus the open nodes of two
// trees (tree_writer.h); a larger row goes to the sink without being copied.
//
// The methods return InvalidArgument for rows that bbolt cannot store: an empty or oversized key or
// bucket name, an oversized value, or the wrong order. They return Internal if the passes differ,
// without writing more bytes than announced, and pass on errors from the sink. The writer is
// unusable after an error. Not thread-safe. Follows go.etcd.io/bbolt (tx.go, bucket.go) and
// `etcdutl defrag`.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "mvcc/boltfile/page_output.h"
#include "mvcc/boltfile/tree_writer.h"

namespace kvorum::mvcc::boltfile {

struct FileLayout {
  uint64_t pages = 0;
  PageId root = 0;

  uint64_t bytes() const { return pages * kPageBytes; }
  friend bool operator==(const FileLayout&, const FileLayout&) = default;
};

class Writer {
 public:
  // The default transaction ID of the file. It is even because bbolt writes meta page `txid % 2`,
  // so the first commit to the file overwrites the older meta page.
  static constexpr uint64_t kTxid = 2;

  // Creates a writer for the sizing pass. `sink` receives the file with invalid meta pages, so a
  // caller that can replace those through WriteHead needs no second pass.
  explicit Writer(Sink sink = nullptr);
  // Creates a writer for the writing pass.
  Writer(const FileLayout& layout, Sink sink, uint64_t txid = kTxid);

  // Finishes the previous bucket and starts a new one. Names must be in ascending order.
  Status StartBucket(std::string_view name);
  // Adds a row to the current bucket. REQUIRES: StartBucket was called.
  Status Add(std::string_view key, std::string_view value);
  StatusOr<FileLayout> Finish();
  // Writes only the pages that precede the nodes. The methods above call it themselves.
  Status WriteHead();

  // Returns the memory in use, excluding the page buffer.
  size_t memory_bytes() const;

 private:
  Status FinishBucket();

  const std::optional<FileLayout> layout_;
  const uint64_t txid_ = kTxid;
  PageOutput output_;
  TreeWriter root_;  // The tree of buckets.
  std::string bucket_name_;
  std::optional<TreeWriter> bucket_;
};

}  // namespace kvorum::mvcc::boltfile
