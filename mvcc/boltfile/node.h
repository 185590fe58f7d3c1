#pragma once
// Node is one B+tree node of a bbolt file: a page with its overflow pages, or an inline bucket.
// Internal to the reader.
//
// The file is untrusted. Reading a node verifies that its elements are in bounds, in order and
// disjoint, so no byte can be returned twice. A node buffers its element table and the start of its
// first page, at most kBufferBytesMax, and reads other rows on demand.

#include <cstdint>
#include <string>
#include <string_view>

#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/boltfile/format.h"
#include "mvcc/boltfile/meta.h"

namespace kvorum::mvcc::boltfile {

struct LeafRow {
  bool is_bucket = false;
  std::string_view key;
  std::string_view value;
  uint64_t value_offset = 0;  // Offset in the file.
};

struct Branch {
  std::string_view key;
  PageId child = 0;
};

// Not thread-safe. `file` must outlive it.
class Node {
 public:
  // Size of the header plus the largest element table, with 65,535 elements.
  static constexpr size_t kBufferBytesMax = kPageHeaderBytes + 65535 * kElementBytes;

  // Reads the node at page `id`. Returns DataLoss if it is not a valid branch or leaf of the file
  // that `meta` describes, or has a value larger than `value_bytes_max`.
  static StatusOr<Node> ReadPage(File& file, const Meta& meta, PageId id, size_t value_bytes_max);
  // Reads the inline bucket of `bytes` bytes at `offset`, which must be a leaf.
  static StatusOr<Node> ReadInline(File& file, uint64_t offset, uint64_t bytes);

  bool leaf() const { return header_.flags == kLeafPage; }
  size_t count() const { return header_.count; }
  // Returns the number of pages that the node occupies, or 1 for an inline bucket.
  uint64_t pages() const { return uint64_t{header_.overflow} + 1; }

  // The result is valid until the next Row or BranchAt. REQUIRES: leaf(), i < count().
  StatusOr<LeafRow> Row(size_t i);
  // The result is valid until the next Row or BranchAt. REQUIRES: !leaf(), i < count().
  StatusOr<Branch> BranchAt(size_t i);

  // Returns the memory in use.
  size_t memory_bytes() const { return buffer_.capacity() + row_.capacity(); }

 private:
  struct Extent {
    uint64_t begin = 0;  // Offset of the key from the start of the node.
    uint64_t key_bytes = 0;
    uint64_t value_bytes = 0;
  };

  Node(File& file, std::string name, uint64_t offset)
      : file_(&file), name_(std::move(name)), offset_(offset) {}

  Status Error(std::string_view what) const;
  // Ensures that the first `size` bytes of the node are buffered.
  Status Fill(size_t size);
  Status CheckHeader(const Meta& meta, PageId id);
  // Reads and validates the element table. REQUIRES: `header_` and `bytes_` are set.
  Status ReadElements(size_t value_bytes_max);
  Extent ExtentOf(size_t i) const;
  // Returns a range of the node's bytes, from the buffer if possible.
  StatusOr<std::string_view> Bytes(uint64_t begin, uint64_t size);
  std::string_view ElementAt(size_t i) const {
    return std::string_view(buffer_).substr(kPageHeaderBytes + i * kElementBytes);
  }

  File* file_;
  std::string name_;  // For error messages, such as "page 7".
  uint64_t offset_;   // Offset of the node in the file.
  uint64_t bytes_ = 0;
  PageHeader header_;
  std::string buffer_;  // The first bytes of the node.
  std::string row_;     // The last range that was read outside `buffer_`.
};

}  // namespace kvorum::mvcc::boltfile
