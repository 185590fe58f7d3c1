#pragma once
// ReadEpochs lets a compaction wait for the reads that began before it.
//
// A read enters the current epoch and leaves it when its guard is destroyed. Applying a compaction
// advances the epoch. The compacted revisions may be removed once all reads of older epochs have
// ended.
//
//   read A enters epoch 0
//   a compaction advances to epoch 1
//   read B enters epoch 1                QuietBefore(1) is false, because A is still running
//   read A ends                          QuietBefore(1) is true; B already sees the compaction

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <map>

#include "base/sharded.h"

namespace kvorum::mvcc {

// Thread-safe. Reads register in the shard of their thread.
class ReadEpochs {
  struct Shard;

 public:
  // Keeps a read in its epoch until released or destroyed. It must not outlive the ReadEpochs.
  class Guard {
   public:
    Guard() = default;
    Guard(Guard&& other) noexcept : shard_(other.shard_), epoch_(other.epoch_) {
      other.shard_ = nullptr;
    }
    Guard& operator=(Guard&& other) noexcept;
    ~Guard() { Release(); }
    void Release();

   private:
    friend class ReadEpochs;
    Guard(Shard* shard, int64_t epoch) : shard_(shard), epoch_(epoch) {}
    Shard* shard_ = nullptr;
    int64_t epoch_ = 0;
  };

  // Registers a read. Call it before loading the compacted revision.
  Guard Enter();
  // Starts a new epoch and returns it. Call it after raising the compacted revision.
  int64_t Advance();
  // Returns the number of reads in progress.
  int64_t open() const;
  // Returns true if all reads of epochs before `epoch` have ended.
  bool QuietBefore(int64_t epoch) const;

 private:
  struct Shard {
    absl::Mutex mutex;
    // The number of open reads per epoch. Epochs without reads are erased.
    std::map<int64_t, int64_t> inside ABSL_GUARDED_BY(mutex);
  };

  std::atomic<int64_t> current_ = 0;
  Sharded<Shard> shards_;
};

}  // namespace kvorum::mvcc
