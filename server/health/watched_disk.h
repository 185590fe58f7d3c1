#pragma once
// WatchedDisk detects a stall of one disk. Its `disk-probe` thread does the I/O and may block
// forever. SampleStall reads only atomics, so its verdict does not depend on that disk.

#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "base/clock.h"
#include "base/files/env.h"
#include "server/config.h"
#include "server/health/disk_probe.h"
#include "server/health/stall_detector.h"
#include "server/io_activity.h"
#include "server/stages/job_stage.h"

namespace kvorum::server {

class WatchedDisk {
 public:
  static constexpr Duration kSampleInterval = std::chrono::milliseconds(500);
  // A disk has stalled after this time without progress, or after two election timeouts if that is
  // longer. It is below the 5 s after which common clients time out.
  static constexpr Duration kMinStall = std::chrono::seconds(4);
  static Duration StallTime(const Config& config);

  // `env`, `clock` and `writer` must outlive this object.
  WatchedDisk(const Config& config, Env& env, const Clock& clock, const std::string& directory,
              const IoActivity& writer, DiskProbe::Writer place);
  ~WatchedDisk() { Stop(); }

  // Runs `work` on the probe's thread, with a pause after each run. It must precede Start.
  void Repeat(std::function<void()> work);
  void Start() { thread_ = std::make_unique<StageThread>(stage_, "disk-probe"); }
  // Waits for the thread.
  void Stop();
  // Starts a test write unless the disk was observed within `max_age`. Returns true until that
  // write has a result. Thread-safe.
  bool RequestProbe(Duration max_age);
  // Returns true while the disk is stalled. One thread must call it at every kSampleInterval.
  bool SampleStall() { return detector_.Sample(probe_.writer_activity(), probe_.activity()); }
  const DiskProbe& probe() const { return probe_; }

 private:
  Job& AddJob(std::function<void()> work);

  const Clock& clock_;
  std::atomic<bool> stopping_ = false;
  DiskProbe probe_;
  StallDetector detector_;
  JobStage stage_;
  Job& probe_job_;
  std::unique_ptr<StageThread> thread_;
};

}  // namespace kvorum::server
