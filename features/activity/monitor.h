#pragma once
// Monitor passes the operations of clients to the activity samples that are running (sample.h).
//
// While there is no sample, a request only reads sampling(). Otherwise each thread counts in a
// shard of its own, whose lock other threads take only to start or stop a sample. Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <span>
#include <vector>

#include "base/sharded.h"
#include "features/activity/counts.h"

namespace kvorum::activity {

class Sample;

class Monitor {
 public:
  // Bounds the memory of all samples, and the work for each request.
  static constexpr int kMaxSamples = 8;

  bool sampling() const { return sample_count_.load(std::memory_order_relaxed) > 0; }
  void Record(const Client& client, std::span<const Access> accesses);

  // Returns false if kMaxSamples are running. Otherwise the caller must call Stop, and must not
  // access `sample` until then.
  [[nodiscard]] bool Start(Sample* sample);
  void Stop(Sample* sample);

 private:
  struct Shard {
    absl::Mutex mutex;
    std::vector<Sample*> samples ABSL_GUARDED_BY(mutex);
  };

  // The alignment keeps frequently written neighbors off this cache line.
  alignas(kCacheLineBytes) std::atomic<int> sample_count_ = 0;
  Sharded<Shard> shards_;
};

}  // namespace kvorum::activity
