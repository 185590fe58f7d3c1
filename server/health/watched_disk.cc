#include "server/health/watched_disk.h"

#include <algorithm>
#include <utility>

namespace kvorum::server {

Duration WatchedDisk::StallTime(const Config& config) {
  return std::max<Duration>(kMinStall, 2 * std::chrono::milliseconds(config.election_timeout_ms));
}

// RocksDB's progress is not visible here, and a compaction can delay the probe, so a disk without a
// known writer gets twice the time.
WatchedDisk::WatchedDisk(const Config& config, Env& env, const Clock& clock,
                         const std::string& directory, const IoActivity* writer)
    : clock_(clock),
      probe_(env, directory, writer),
      detector_(
          static_cast<int>((writer == nullptr ? 2 : 1) * StallTime(config) / kSampleInterval)),
      stage_(clock) {
  Repeat([this] { probe_.Step(); });
}

// A stopping thread drains its stage, which would never end if slow jobs kept becoming due.
void WatchedDisk::Repeat(std::function<void()> work) {
  stage_.Add([this, work = std::move(work)](TimePoint) {
    if (stopping_.load()) return TimePoint::max();
    work();
    return clock_.Now() + DiskProbe::kInterval;
  });
}

}  // namespace kvorum::server
