#include "features/backup/upload/witnessed_time.h"

#include <algorithm>
#include <functional>

namespace kvorum::backup {
namespace {

// Moves `cutoff` back over the times before `first_seen` that `bases` do not attest: the time after
// the newest base snapshot, and each gap between two that exceeds the retention. The later of those
// two may be from another member with the same wrong clock.
Timestamp CutoffByBases(Timestamp cutoff, Timestamp first_seen, Duration retention,
                        std::span<const BaseName> bases) {
  std::vector<Timestamp> times;
  for (const BaseName& base : bases) {
    if (base.time < first_seen) times.push_back(base.time);
  }
  if (times.empty()) return cutoff - first_seen.time_since_epoch();
  std::ranges::sort(times, std::greater());
  cutoff -= first_seen - times.front();
  for (size_t i = 1; i < times.size() && cutoff < times[i - 1]; ++i) {
    if (const auto gap = times[i - 1] - times[i]; gap > retention) cutoff -= gap;
  }
  return cutoff;
}

}  // namespace

Duration WitnessedTime::ToleranceFor(Duration retention) {
  constexpr Duration kLeast = std::chrono::seconds(4);
  constexpr Duration kMost = std::chrono::hours(1);
  return retention == Duration::zero() ? kMost : std::clamp(retention / 16, kLeast, kMost);
}

Duration WitnessedTime::Observe(Timestamp now, Duration elapsed, Duration tolerance) {
  const Timestamp expected = last_ + std::chrono::floor<std::chrono::milliseconds>(elapsed);
  last_ = now;
  // A clock that has stepped back takes back its skips.
  while (!skips_.empty() && skips_.back().from >= now) skips_.pop_back();
  if (!skips_.empty()) skips_.back().to = std::min(skips_.back().to, now);
  if (now - expected <= tolerance) return Duration::zero();
  skips_.push_back({expected, now});
  if (skips_.size() > kMaxSkips) {
    skips_[1].from = skips_[0].from;
    skips_.erase(skips_.begin());
  }
  return now - expected;
}

Timestamp WitnessedTime::Cutoff(Duration retention, std::span<const BaseName> bases) const {
  Timestamp cutoff = last_ - std::chrono::ceil<std::chrono::milliseconds>(retention);
  for (auto skip = skips_.rbegin(); skip != skips_.rend() && cutoff < skip->to; ++skip) {
    if (skip->from == Timestamp()) return CutoffByBases(cutoff, skip->to, retention, bases);
    cutoff -= skip->to - skip->from;
  }
  return cutoff;
}

}  // namespace kvorum::backup
