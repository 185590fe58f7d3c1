#include "features/activity/monitor.h"

#include "features/activity/sample.h"

namespace kvorum::activity {

void Monitor::Record(const Client& client, std::span<const Access> accesses) {
  Shard& shard = shards_.local();
  absl::MutexLock lock(&shard.mutex);
  for (Sample* const sample : shard.samples) sample->Add(client, accesses);
}

bool Monitor::Start(Sample* sample) {
  int count = sample_count_.load();
  do {
    if (count == kMaxSamples) return false;
  } while (!sample_count_.compare_exchange_weak(count, count + 1));
  for (size_t i = 0; i < kShards; ++i) {
    Shard& shard = shards_[i];
    absl::MutexLock lock(&shard.mutex);
    shard.samples.push_back(sample);
  }
  return true;
}

void Monitor::Stop(Sample* sample) {
  for (size_t i = 0; i < kShards; ++i) {
    Shard& shard = shards_[i];
    absl::MutexLock lock(&shard.mutex);
    std::erase(shard.samples, sample);
  }
  --sample_count_;
}

}  // namespace kvorum::activity
