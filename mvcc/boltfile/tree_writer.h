#pragma once
// TreeWriter builds one B+tree bottom-up from rows in key order. Internal to the writer.
//
// Leaves are filled completely, because new rows in `key` are only ever appended. If large rows
// would leave more than an eighth of a leaf empty, the leaf extends over up to kLeafPagesMax pages.
// (With page-sized values, bbolt's own leaves are a third empty.)
//
// A branch is written after its children, so their page IDs are known. Memory is needed only for
// the open nodes: one leaf, and two nodes per branch level, each of one page or, with long keys,
// two children. The second-to-last node of a level is held back because bbolt requires at least two
// children per branch, so the last node may have to borrow one from it.
//
//   rows  a b | c d | e          leaves 3, 4, 6; the branch of a and c is page 5 or is held back
//
// Follows go.etcd.io/bbolt node.go.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "mvcc/boltfile/format.h"
#include "mvcc/boltfile/page_output.h"

namespace kvorum::mvcc::boltfile {

// Not thread-safe. `output` must outlive it.
class TreeWriter {
 public:
  // Maximum size of a leaf, unless a single row needs more.
  static constexpr size_t kLeafPagesMax = 8;

  explicit TreeWriter(PageOutput& output) : output_(output) {}

  // Returns InvalidArgument if the key is empty or out of order, or the key or value is too long.
  Status Add(uint32_t flags, std::string_view key, std::string_view value);
  // A node that is already in the file, with its descendants.
  struct Subtree {
    size_t height = 0;  // 0 for a leaf.
    std::string first_key;
    PageId page = 0;
  };
  // Adds the rows of `tree` without a write. REQUIRES: they are in order. A branch follows only
  // subtrees that are at least as high, and each level below it receives at least two children.
  Status AddSubtree(const Subtree& tree);
  // Returns true if a leaf is open, and its first page has space for rows of this size.
  bool OpenLeafFits(size_t bytes) const {
    return !leaf_.rows.empty() && leaf_.bytes() + bytes <= kPageBytes;
  }
  // Like Finish, but returns the value of a bucket with this tree, which is inline if it is small.
  StatusOr<std::string> FinishBucket();
  // Writes the remaining nodes and returns the root page.
  StatusOr<PageId> Finish();

  // Returns the memory in use.
  size_t memory_bytes() const;

 private:
  struct Leaf {
    std::string first_key;
    std::vector<LeafElement> rows;  // `pos` is set when the leaf is written.
    std::string data;

    size_t bytes() const { return kPageHeaderBytes + rows.size() * kElementBytes + data.size(); }
    std::string EncodeElements() const;
  };
  struct Child {
    std::string first_key;
    PageId page = 0;
    size_t bytes() const { return kElementBytes + first_key.size(); }
  };
  struct Level {
    // The full node that is held back. Empty until a second node is started on this level.
    std::vector<Child> complete;
    std::vector<Child> open;
    size_t open_bytes = kPageHeaderBytes;
  };

  Status CheckRow(std::string_view key, std::string_view value) const;
  Status WriteLeaf();
  Status WriteLargeRow(uint32_t flags, std::string_view key, std::string_view value);
  Status AddChild(size_t level, Child child);
  // Writes the branch and adds it as a child to the next level up.
  Status WriteBranch(size_t level, std::vector<Child> children);
  Status FinishLevel(size_t level);

  PageOutput& output_;
  std::string last_key_;
  Leaf leaf_;
  std::vector<Level> levels_;  // The branch levels, lowest first.
};

}  // namespace kvorum::mvcc::boltfile
