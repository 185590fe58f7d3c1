#include "mvcc/store/read_epochs.h"

#include <utility>

#include "base/check.h"

namespace kvorum::mvcc {

ReadEpochs::Guard& ReadEpochs::Guard::operator=(Guard&& other) noexcept {
  if (this == &other) return *this;
  Release();
  shard_ = std::exchange(other.shard_, nullptr);
  epoch_ = other.epoch_;
  return *this;
}

void ReadEpochs::Guard::Release() {
  Shard* const shard = std::exchange(shard_, nullptr);
  if (shard == nullptr) return;
  absl::MutexLock lock(&shard->mutex);
  const auto it = shard->inside.find(epoch_);
  CHECK(it != shard->inside.end());
  if (--it->second == 0) shard->inside.erase(it);
}

// The epoch is loaded under the shard's lock. A read that QuietBefore misses has therefore loaded
// the epoch of every preceding Advance.
ReadEpochs::Guard ReadEpochs::Enter() {
  Shard& shard = shards_.local();
  absl::MutexLock lock(&shard.mutex);
  const int64_t epoch = current_.load();
  ++shard.inside[epoch];
  return Guard(&shard, epoch);
}

int64_t ReadEpochs::Advance() { return ++current_; }

int64_t ReadEpochs::open() const {
  int64_t reads = 0;
  shards_.ForEachInUse([&reads](Shard& shard) {
    absl::MutexLock lock(&shard.mutex);
    for (const auto& [epoch, count] : shard.inside) reads += count;
  });
  return reads;
}

bool ReadEpochs::QuietBefore(int64_t epoch) const {
  bool quiet = true;
  shards_.ForEachInUse([&quiet, epoch](Shard& shard) {
    absl::MutexLock lock(&shard.mutex);
    if (!shard.inside.empty() && shard.inside.begin()->first < epoch) quiet = false;
  });
  return quiet;
}

}  // namespace kvorum::mvcc
