#include "features/traffic/history.h"

#include <algorithm>

namespace kvorum::traffic {
namespace {

constexpr std::chrono::milliseconds kMillisecond(1);

void SetIncrease(const std::vector<uint64_t>& before, const std::vector<uint64_t>& after,
                 google::protobuf::RepeatedField<int64_t>* counts) {
  for (size_t i = 0; i < std::min(before.size(), after.size()); ++i) {
    counts->Add(static_cast<int64_t>(after[i] - before[i]));
  }
  while (!counts->empty() && *counts->rbegin() == 0) counts->RemoveLast();
}

}  // namespace

void History::Add(const Reading& reading) {
  for (Level& level : levels_) {
    if (added_ % level.steps != 0) continue;
    const auto intervals = static_cast<size_t>(level.span / kStep) / level.steps;
    if (level.readings.size() > intervals) level.readings.pop_front();
    level.readings.push_back(reading);
  }
  ++added_;
}

void History::Report(TimePoint now, Duration window, kvorumpb::TrafficResponse* response) const {
  window = std::min(window, kMaxWindow);
  const auto level =
      std::ranges::find_if(levels_, [window](const Level& one) { return one.span >= window; });
  for (size_t i = 1; i < level->readings.size(); ++i) {
    const Reading& before = level->readings[i - 1];
    const Reading& after = level->readings[i];
    if (now - after.time >= window) continue;
    kvorumpb::TrafficInterval* const interval = response->add_intervals();
    interval->set_age_milliseconds((now - after.time) / kMillisecond);
    interval->set_duration_milliseconds((after.time - before.time) / kMillisecond);
    interval->set_reads(static_cast<int64_t>(after.reads - before.reads));
    interval->set_writes(static_cast<int64_t>(after.writes - before.writes));
    SetIncrease(before.latency_counts, after.latency_counts, interval->mutable_latency_counts());
    SetIncrease(before.fsync_counts, after.fsync_counts, interval->mutable_fsync_counts());
  }
}

}  // namespace kvorum::traffic
