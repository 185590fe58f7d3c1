#include "features/activity/heavy_hitters.h"

#include <algorithm>
#include <vector>

#include "base/strings.h"

namespace kvorum::activity {

void HeavyHitters::Add(std::string_view name, const Counts& counts, int64_t weight) {
  Entry& entry = entries_[ToAbsl(name)];
  entry.counts += counts;
  entry.credit += weight;
  if (entries_.size() > kCapacity) Evict();
}

void HeavyHitters::AddTo(CountsByName* sums) const {
  for (const auto& [name, entry] : entries_) (*sums)[name] += entry.counts;
}

void HeavyHitters::Evict() {
  std::vector<int64_t> credits;
  credits.reserve(entries_.size());
  for (const auto& [name, entry] : entries_) credits.push_back(entry.credit);
  const auto median = credits.begin() + std::ssize(credits) / 2;
  std::nth_element(credits.begin(), median, credits.end());
  for (auto next = entries_.begin(); next != entries_.end();) {
    const auto current = next++;
    current->second.credit -= *median;
    if (current->second.credit <= 0) entries_.erase(current);
  }
  exact_ = false;
}

}  // namespace kvorum::activity
