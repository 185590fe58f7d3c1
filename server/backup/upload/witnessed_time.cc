#include "server/backup/upload/witnessed_time.h"

#include <algorithm>

namespace kvorum::server::backup {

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
    Timestamp from = skip->from;
    if (from == Timestamp()) {
      for (const BaseName& base : bases) {
        if (base.time < skip->to) from = std::max(from, base.time);
      }
    }
    cutoff -= skip->to - from;
  }
  return cutoff;
}

}  // namespace kvorum::server::backup
