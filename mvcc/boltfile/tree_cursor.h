#pragma once
// TreeCursor iterates over one B+tree of a bbolt file in key order. Internal to the reader.
//
// It terminates on any input. Keys must be strictly ascending and within the bounds set by the
// parent branches, every node except the root must have a row, and a path has at most kDepthMax
// nodes. Reaching a page twice, through a cycle or from two parents, is therefore an error.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/boltfile/meta.h"
#include "mvcc/boltfile/node.h"

namespace kvorum::mvcc::boltfile {

// The root of a tree: a page, or the location of an inline bucket in the file.
struct TreeRoot {
  PageId page = 0;  // 0 for an inline bucket.
  uint64_t inline_offset = 0;
  uint64_t inline_bytes = 0;
};

// Called for each node before its contents are returned, with its page ID and page count.
using PageObserver = std::function<Status(PageId, uint64_t)>;

// Not thread-safe. `file` must outlive it.
class TreeCursor {
 public:
  // Exceeds the depth of any tree that fits on a disk and has at least two children per branch.
  static constexpr size_t kDepthMax = 48;

  TreeCursor(File& file, const Meta& meta, size_t value_bytes_max, PageObserver observer)
      : file_(file),
        meta_(meta),
        value_bytes_max_(value_bytes_max),
        observer_(std::move(observer)) {}

  // Moves to the first row.
  Status Begin(const TreeRoot& root);
  // Returns false after the last row.
  bool Valid() const { return !frames_.empty(); }
  // REQUIRES: Valid(). After an error the cursor must not be used.
  Status Next();
  // The views are valid until Next. REQUIRES: Valid().
  const LeafRow& row() const { return row_; }

  // Returns the memory in use.
  size_t memory_bytes() const;

 private:
  struct Frame {
    Node node;
    size_t at = 0;
    std::optional<std::string> end;  // Exclusive upper bound on the node's keys.
  };

  StatusOr<Node> ReadPage(PageId id);
  // Descends from the current child of the innermost branch to its first row.
  Status Descend();
  Status DescendOnce();
  Status ReadRow();

  File& file_;
  const Meta meta_;
  const size_t value_bytes_max_;
  const PageObserver observer_;
  std::vector<Frame> frames_;  // The path from the root to a leaf.
  std::string min_key_;        // Inclusive lower bound on all later keys.
  std::string last_key_;       // The previous row's key, or empty.
  LeafRow row_;
};

}  // namespace kvorum::mvcc::boltfile
