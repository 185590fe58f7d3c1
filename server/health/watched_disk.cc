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
                         const std::string& directory, const IoActivity& writer,
                         DiskProbe::Writer place)
    : clock_(clock),
      probe_(env, clock, directory, writer, place),
      detector_(static_cast<int>((place == DiskProbe::Writer::kElsewhere ? 2 : 1) *
                                 StallTime(config) / kSampleInterval)),
      stage_(clock),
      probe_job_(AddJob([this] { probe_.Step(); })) {}

void WatchedDisk::Repeat(std::function<void()> work) {
  AddJob([this, work = std::move(work)] { probe_.Watch(work); });
}

void WatchedDisk::Stop() {
  stopping_ = true;
  thread_.reset();
}

bool WatchedDisk::RequestProbe(Duration max_age) {
  if (stopping_.load()) return false;
  const DiskProbe::Result result = probe_.Request(max_age);
  if (result == DiskProbe::Result::kRequested) probe_job_.RunSoon();
  return result != DiskProbe::Result::kRecent;
}

// A stopping thread drains its stage, which would never end if slow jobs kept becoming due.
Job& WatchedDisk::AddJob(std::function<void()> work) {
  return stage_.Add([this, work = std::move(work)](TimePoint) {
    if (stopping_.load()) return TimePoint::max();
    work();
    return clock_.Now() + DiskProbe::kInterval;
  });
}

}  // namespace kvorum::server
