#pragma once
// PageBlocks is a pool of fixed-size mmap blocks for large responses. malloc would retain the
// memory of a large range read, whereas this pool keeps a few blocks and unmaps the rest
// immediately.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <algorithm>
#include <cstddef>
#include <vector>

#include "base/threads/cpu_budget.h"

namespace kvorum::api {

// Thread-safe.
class PageBlocks {
 public:
  static constexpr size_t kBlockBytes = 256 << 10;

  // Keeps the blocks for one page of a Kubernetes API server's list per CPU, for 2 to 16 CPUs. Page
  // faults on fresh memory were a sixth of the CPU time of a 2 MiB range read, and mmap and munmap
  // take a lock that all threads share.
  explicit PageBlocks(size_t cpus = CpuBudget()) : max_kept_(8 * std::clamp<size_t>(cpus, 2, 16)) {}
  ~PageBlocks();  // REQUIRES: all blocks have been returned.
  PageBlocks(const PageBlocks&) = delete;

  // Returns kBlockBytes of uninitialized memory. Aborts if memory is exhausted.
  char* Take();
  void Give(char* block);

  size_t max_kept() const { return max_kept_; }

 private:
  const size_t max_kept_;
  absl::Mutex mutex_;
  std::vector<char*> kept_ ABSL_GUARDED_BY(mutex_);
  size_t taken_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace kvorum::api
