#pragma once
// The contents of a file as sparse, copy-on-write pages. A preallocated 64 MiB segment uses memory
// only for the data written to it, and a synced copy only for the pages that differ. Not
// thread-safe, even for two different images if they share pages.

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string_view>

namespace kvorum {

class SparseImage {
 public:
  static constexpr uint64_t kPageBytes = 4096;

  uint64_t size() const { return size_; }
  // Memory held by pages, shared ones included.
  uint64_t allocated_bytes() const { return pages_.size() * kPageBytes; }

  // Copies from `offset` into `out`, stopping at the end of the file. Returns the number of bytes.
  size_t Read(uint64_t offset, std::span<char> out) const;
  // Overwrites, extending with zeros where needed.
  void Write(uint64_t offset, std::string_view bytes);
  // Truncates the image, or extends it with zeros.
  void Resize(uint64_t size);
  // Replaces page number `page` with the same page of `other`. The size does not change.
  void SharePage(uint64_t page, const SparseImage& other);

 private:
  using Page = std::array<char, kPageBytes>;

  // Returns page number `page`, copying it first if it is shared.
  Page& WritablePage(uint64_t page);

  uint64_t size_ = 0;
  // Absent pages are zero; so is everything in a page beyond size_.
  std::map<uint64_t, std::shared_ptr<Page>> pages_;
};

}  // namespace kvorum
