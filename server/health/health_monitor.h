#pragma once
// HealthMonitor checks a member's disks, peer links and memory. It raises kDiskStalled,
// kDiskFailing, kPeerUnreachable, kMemberSlow and kMemoryLimit (docs/health.md).
//
// Step and CheckMemory are jobs of `timers`, and Step runs only on a member with threads. Start and
// Stop are for one thread.

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/files/env.h"
#include "server/conditions.h"
#include "server/config.h"
#include "server/health/link_check.h"
#include "server/health/peer_view.h"
#include "server/health/slowness_check.h"
#include "server/io_activity.h"
#include "server/memory_limit.h"
#include "server/stages/job_stage.h"
#include "server/state/store_slot.h"

namespace kvorum::server {

class HealthMonitor final : public Job {
 public:
  // The pointers must outlive the monitor.
  struct Deps {
    const Config* config = nullptr;
    Env* env = nullptr;
    const Clock* clock = nullptr;
    MemberId self;
    Conditions* conditions = nullptr;
    const IoActivity* wal = nullptr;
    PeerView* peers = nullptr;
    MemoryLimit* memory = nullptr;
    const StoreSlot* store = nullptr;
    std::function<SlownessCheck::Total()> ticks;  // See CpuMeter.
    // Measures the free disk space. It runs once a second on a probe's thread, and may block.
    std::function<void()> measure_space;
  };

  explicit HealthMonitor(Deps deps);
  ~HealthMonitor() override;

  // Starts the probes, and adds the monitor to `timers`, whose thread must not be running yet.
  void Start(JobStage& timers);
  // Waits for the probes to finish. REQUIRES: the thread of `timers` has stopped.
  void Stop();
  // Returns true once Start has been called. Thread-safe.
  bool started() const { return started_.load(); }
  // See Server::ProbeDisks. Thread-safe.
  std::vector<Condition> ProbeDisks(Duration max_age);
  const SlownessCheck& slowness() const { return slowness_; }

  TimePoint Step(TimePoint now) override;
  TimePoint CheckMemory(TimePoint now);

 private:
  struct Disk;

  std::unique_ptr<Disk> NewDisk(std::vector<std::string> parts, const std::string& directory) const;
  void AddDataDisks();
  void CheckStall(Disk& disk);
  void CheckFailure(Disk& disk);
  void CheckSlowness(TimePoint now, Disk& wal_disk, const PeerMap& peers);
  // Raises the condition for each part of `disk`, or clears it if `detail` is empty.
  void SetCondition(ConditionType type, const Disk& disk, const std::string& detail);

  const Deps deps_;
  std::atomic<bool> started_ = false;
  std::atomic<bool> stopped_ = false;
  std::vector<std::unique_ptr<Disk>> disks_;
  LinkCheck link_check_;
  SlownessCheck slowness_;
  TimePoint next_slowness_sample_ = TimePoint::min();
  TimePoint below_limit_at_ = deps_.clock->Now();  // When memory was last below its limit.
};

}  // namespace kvorum::server
