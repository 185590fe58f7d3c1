#pragma once
// PageBlocks is a pool of fixed-size mmap blocks for large responses. malloc would retain the
// memory of a large range read, whereas this pool keeps a few blocks and unmaps the rest
// immediately.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <vector>

namespace kvorum::api {

// Thread-safe.
class PageBlocks {
 public:
  static constexpr size_t kBlockBytes = 256 << 10;
  // Enough for two pages of a Kubernetes API server's list. Page faults on fresh memory were a
  // sixth of the CPU time of a 2 MiB range read.
  static constexpr size_t kKept = 16;

  PageBlocks() = default;
  ~PageBlocks();  // REQUIRES: all blocks have been returned.
  PageBlocks(const PageBlocks&) = delete;

  // Returns kBlockBytes of uninitialized memory. Aborts if memory is exhausted.
  char* Take();
  void Give(char* block);

 private:
  absl::Mutex mutex_;
  std::vector<char*> kept_ ABSL_GUARDED_BY(mutex_);
  size_t taken_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace kvorum::api
