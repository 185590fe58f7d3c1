#include "server/compaction/revision_times.h"

#include <algorithm>
#include <utility>

namespace kvorum::server {

void RevisionTimes::Record(Revision revision) {
  absl::MutexLock lock(&mutex_);
  // The time at which the caller's step began could precede the revision.
  Append({.taken = clock_.Now(), .revision = revision});
}

void RevisionTimes::Append(const Sample& sample) {
  if (samples_.empty() || sample.revision > samples_.back().revision) samples_.push_back(sample);
  while (samples_.size() > 1 && sample.taken - samples_[1].taken >= period_) samples_.pop_front();
}

std::optional<Revision> RevisionTimes::LatestExpired(TimePoint now) const {
  absl::MutexLock lock(&mutex_);
  std::optional<Revision> expired;
  for (const Sample& sample : samples_) {
    if (now - sample.taken < period_) break;
    expired = sample.revision;
  }
  return expired;
}

std::vector<RevisionAge> RevisionTimes::Export(Revision last) const {
  const Duration precision = period_ / 250;
  absl::MutexLock lock(&mutex_);
  const TimePoint now = clock_.Now();
  std::vector<RevisionAge> ages;
  for (const Sample& sample : samples_) {
    if (sample.revision > last) break;
    const Duration age = std::min(now - sample.taken, kLongestWait);
    // A sample between two close neighbors adds little.
    if (ages.size() > 1 && ages[ages.size() - 2].age - age <= precision) ages.pop_back();
    ages.push_back({.revision = sample.revision, .age = age});
  }
  return ages;
}

void RevisionTimes::Merge(const std::vector<RevisionAge>& ages, TimePoint received) {
  absl::MutexLock lock(&mutex_);
  std::deque<Sample> all = std::exchange(samples_, {});
  for (const auto& [revision, age] : ages) {
    all.push_back({.taken = received - age, .revision = revision});
  }
  std::ranges::sort(all, {}, &Sample::taken);
  for (const Sample& sample : all) Append(sample);
}

}  // namespace kvorum::server
