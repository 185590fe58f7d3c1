#pragma once
// The on-disk structures of a bbolt file. See format.md for the grammar and an example.
//
// Follows go.etcd.io/bbolt internal/common (page.go, meta.go, bucket.go).

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "base/bytes.h"  // Asserts the byte order that Load and Append rely on.

namespace kvorum::mvcc::boltfile {

// A page's offset in the file divided by the page size. Pages 0 and 1 are the meta pages.
using PageId = uint64_t;
inline constexpr PageId kFirstDataPage = 2;
// A Meta::freelist value: the file has no freelist, and free pages are found by walking the trees.
inline constexpr PageId kNoFreelist = ~PageId{0};

enum PageFlags : uint16_t {
  kBranchPage = 0x01,
  kLeafPage = 0x02,
  kMetaPage = 0x04,
  kFreelistPage = 0x10,
};

struct PageHeader {
  uint64_t id = 0;
  uint16_t flags = 0;
  uint16_t count = 0;     // Number of elements, or of IDs in a freelist page.
  uint32_t overflow = 0;  // Number of following pages that belong to this node.
};
inline constexpr size_t kPageHeaderBytes = 16;
static_assert(sizeof(PageHeader) == kPageHeaderBytes);

// `pos` is the key's offset from the start of this element. The value follows the key.
struct LeafElement {
  uint32_t flags = 0;
  uint32_t pos = 0;
  uint32_t key_bytes = 0;
  uint32_t value_bytes = 0;
};
struct BranchElement {
  uint32_t pos = 0;
  uint32_t key_bytes = 0;
  uint64_t child = 0;
};
inline constexpr size_t kElementBytes = 16;
static_assert(sizeof(LeafElement) == kElementBytes && sizeof(BranchElement) == kElementBytes);

// LeafElement::flags: the value is a bucket.
inline constexpr uint32_t kBucketElement = 0x01;

// The value of a bucket. If `root` is 0, the bucket is inline and a complete leaf node follows.
struct BucketHeader {
  uint64_t root = 0;
  uint64_t sequence = 0;
};
inline constexpr size_t kBucketHeaderBytes = 16;
static_assert(sizeof(BucketHeader) == kBucketHeaderBytes);

inline constexpr size_t kPageBytesMin = 1 << 10;
inline constexpr size_t kPageBytesMax = 16 << 20;
// bbolt's limit.
inline constexpr size_t kKeyBytesMax = 32768;
// kvorum's limit, which bounds the memory for one row. bbolt allows 2 GiB, but requests are far
// smaller.
inline constexpr size_t kValueBytesMax = size_t{1} << 30;

// Decodes a T from the front of `bytes`, which must hold at least sizeof(T) bytes.
template <typename T>
T Load(std::string_view bytes) {
  T chunk;
  std::memcpy(&chunk, bytes.data(), sizeof(chunk));
  return chunk;
}
template <typename T>
void Append(std::string* out, const T& chunk) {
  out->append(reinterpret_cast<const char*>(&chunk), sizeof(chunk));
}

}  // namespace kvorum::mvcc::boltfile
