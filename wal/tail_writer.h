#pragma once
// TailWriter buffers records and appends them to the last WAL segment, using direct I/O if the file
// supports it (File::BypassCache).
//
// Direct I/O accepts only whole blocks. The last, partial block therefore stays in memory, and each
// write rewrites it with the new records and zero padding, as the kernel would rewrite a cached
// page. The class is not thread-safe, and is unusable after an error.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/status.h"
#include "wal/wait_for_space.h"

namespace kvorum::wal {

// Rounds `offset` up to a block boundary.
constexpr uint64_t UpToBlock(uint64_t offset) {
  return (offset + File::kBlockBytes - 1) / File::kBlockBytes * File::kBlockBytes;
}

class TailWriter {
 public:
  // The size of the buffer. Larger batches take several writes.
  static constexpr size_t kBufferBytes = 1 << 20;
  // Called after each write of records. `bytes` counts only the new record bytes.
  using OnWrite = std::function<void(Duration took, uint64_t bytes)>;

  TailWriter(const Clock* clock, OnWrite on_write);
  // Makes writes of records wait for disk space instead of failing.
  void set_wait_for_space(WaitForSpace wait) { wait_for_space_ = std::move(wait); }

  // Starts appending to `file`, whose records end at `end`. `file` may then accept only whole
  // blocks, so readers must open their own File. REQUIRES: all added data has been written.
  Status Begin(File* file, uint64_t end);
  // Copies `chunks` into the buffer, which is written when it is full or when Write() is called.
  Status Add(std::span<const std::string_view> chunks);
  Status Write();
  // Fills the whole blocks within [begin, end) with zeros. REQUIRES: begin >= end().
  Status WriteZeros(uint64_t begin, uint64_t end);

  // Returns the file offset of the end of the added data, including unwritten data.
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
  uint64_t offset_ = 0;  // The buffer's file offset, which is a block boundary.
  size_t size_ = 0;      // Bytes of records in the buffer.
  size_t written_ = 0;   // How many of those bytes are already in the file.
};

}  // namespace kvorum::wal
