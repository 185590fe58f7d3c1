#pragma once
// TailWriter: puts records behind those of the last segment, past the page cache where the file
// allows that (File::BypassCache).
//
// A file that is written so takes only whole blocks. So the last block stays in memory, and is
// written again with what has been added to it and zeros behind that, as the kernel would do with
// its page. Not thread-safe; of no use after an error.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/env.h"
#include "base/status.h"
#include "wal/wait_for_space.h"

namespace kvorum::wal {

// The first border between blocks at or behind `offset`.
constexpr uint64_t UpToBlock(uint64_t offset) {
  return (offset + File::kBlockBytes - 1) / File::kBlockBytes * File::kBlockBytes;
}

class TailWriter {
 public:
  // More is written in parts.
  static constexpr size_t kBufferBytes = 1 << 20;
  // `bytes` are those of records that were not written before.
  using OnWrite = std::function<void(Duration took, uint64_t bytes)>;

  TailWriter(const Clock* clock, OnWrite on_write);
  // Makes writes of records wait for disk space instead of failing.
  void set_wait_for_space(WaitForSpace wait) { wait_for_space_ = std::move(wait); }

  // Goes on in `file`, which has records up to `end`. From now on that File may take whole blocks
  // only: readers open one of their own. REQUIRES: everything that was added has been written.
  Status Begin(File* file, uint64_t end);
  // Copies the bytes. They are written when the buffer is full, or by Write.
  Status Add(std::span<const std::string_view> pieces);
  Status Write();
  // Over the whole blocks within [begin, end), which lie behind the records.
  Status WriteZeros(uint64_t begin, uint64_t end);

  // Of all that was added.
  uint64_t end() const { return offset_ + size_; }

 private:
  struct alignas(File::kBlockBytes) Buffer {
    char bytes[kBufferBytes];
  };

  const Clock& clock_;
  const OnWrite on_write_;
  const std::unique_ptr<Buffer> buffer_;
  WaitForSpace wait_for_space_;
  File* file_ = nullptr;
  bool whole_blocks_ = false;
  uint64_t offset_ = 0;  // of the buffer in the file; a border between blocks
  size_t size_ = 0;      // of the records in the buffer
  size_t written_ = 0;   // of those
};

}  // namespace kvorum::wal
