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

#include <cstdint>
#include <map>

namespace kvorum::mvcc {

// Thread-safe.
class ReadEpochs {
 public:
  // Keeps a read in its epoch until released or destroyed. It must not outlive the ReadEpochs.
  class Guard {
   public:
    Guard() = default;
    Guard(Guard&& other) noexcept : epochs_(other.epochs_), epoch_(other.epoch_) {
      other.epochs_ = nullptr;
    }
    Guard& operator=(Guard&& other) noexcept;
    ~Guard() { Release(); }
    void Release();

   private:
    friend class ReadEpochs;
    Guard(ReadEpochs* epochs, int64_t epoch) : epochs_(epochs), epoch_(epoch) {}
    ReadEpochs* epochs_ = nullptr;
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
  void Leave(int64_t epoch);

  mutable absl::Mutex mutex_;
  int64_t current_ ABSL_GUARDED_BY(mutex_) = 0;
  // The number of open reads per epoch. Epochs without reads are erased.
  std::map<int64_t, int64_t> inside_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::mvcc
