#pragma once
// BatchGrowth tells the code that applies entries when to commit early. A short entry can delete
// many keys, so the size of the entries does not bound the memory of their batch.

#include <algorithm>
#include <cstdint>
#include <utility>

#include "mvcc/store/store.h"

namespace kvorum::server {

class BatchGrowth {
 public:
  static constexpr int64_t kCommitBytes = 2 << 20;

  explicit BatchGrowth(const mvcc::Store& store) : size_(store.size_in_use_bytes()) {}

  // Returns true each time the store has received another kCommitBytes of rows and tombstones.
  // Call it between entries. A compaction shrinks the store meanwhile, so only increases count.
  bool NeedsCommit(const mvcc::Store& store) {
    const int64_t before = std::exchange(size_, store.size_in_use_bytes());
    grown_ += std::max<int64_t>(size_ - before, 0);
    if (grown_ < kCommitBytes) return false;
    grown_ = 0;
    return true;
  }

 private:
  int64_t size_;
  int64_t grown_ = 0;
};

}  // namespace kvorum::server
