#include "server/health/stall_detector.h"

#include <algorithm>

namespace kvorum::server {

void StallDetector::History::Add(IoActivity::State state, int max_samples) {
  unchanged = state == last ? std::min(unchanged + 1, max_samples) : 0;
  without_progress = state.writes == last.writes ? std::min(without_progress + 1, max_samples) : 0;
  last = state;
}

bool StallDetector::Sample(IoActivity::State writer, IoActivity::State probe) {
  writer_.Add(writer, 2 * limit_);
  probe_.Add(probe, 2 * limit_);
  return writer_.StuckFor(2 * limit_) ||
         (writer_.StuckFor(limit_) && probe_.without_progress >= limit_) ||
         (probe_.StuckFor(limit_) && writer_.without_progress >= limit_);
}

}  // namespace kvorum::server
