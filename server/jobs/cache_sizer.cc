#include "server/jobs/cache_sizer.h"

#include <algorithm>
#include <memory>
#include <optional>

namespace kvorum::server {

TimePoint CacheSizer::Step(TimePoint now) {
  const std::shared_ptr<mvcc::Store> store = store_.Get();
  if (!emptying_ && Resize(*store, now)) return now + kInterval;
  emptying_ = store->DropCachedRows();
  if (emptying_) return now;
  ReturnFreePages();
  memory_.OnReturned();
  paused_until_ = now + kPause;
  return now + kInterval;
}

bool CacheSizer::Resize(mvcc::Store& store, TimePoint now) {
  constexpr int64_t kLimitPerCache = 4;
  // The high-water mark counts, because the remaining rows keep the pages of evicted ones in use.
  memory_.SetBorrowed(std::max(memory_.borrowed(), store.cache_borrowed_bytes()));
  const std::optional<int64_t> spare = memory_.SpareBytes();
  if (!spare) paused_until_ = now + kPause;
  const bool borrows = spare && now >= paused_until_;
  store.SetCacheCapacity(
      borrows ? std::min(store.cache_bytes() + *spare, memory_.bytes() / kLimitPerCache) : 0);
  return spare || (memory_.borrowed() == 0 && !memory_.reclaiming());
}

}  // namespace kvorum::server
