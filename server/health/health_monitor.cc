#include "server/health/health_monitor.h"

#include <algorithm>
#include <utility>

#include "base/files/durable_dirs.h"
#include "base/log/log.h"
#include "base/strings.h"
#include "features/audit/destination.h"
#include "features/audit/writer.h"
#include "server/bootstrap/data_paths.h"
#include "server/health/disk_probe.h"
#include "server/health/stall_detector.h"

namespace kvorum::server {

struct HealthMonitor::Disk {
  Disk(const Deps& deps, const std::string& directory, const IoActivity* writer, int stall_samples)
      : clock(*deps.clock),
        probe(*deps.env, directory, writer),
        detector(stall_samples),
        stage(clock) {
    Repeat([this] { probe.Step(); });
  }
  ~Disk() { stopping = true; }

  // Runs `work` on the probe's thread, with a pause after each run. A stopping thread drains its
  // stage, which would never end if slow jobs kept becoming due.
  void Repeat(std::function<void()> work) {
    stage.Add([this, work = std::move(work)](TimePoint) {
      if (stopping.load()) return TimePoint::max();
      work();
      return clock.Now() + DiskProbe::kInterval;
    });
  }
  void Start() { thread = std::make_unique<StageThread>(stage, "disk-probe"); }
  bool SampleStall() { return detector.Sample(probe.writer_activity(), probe.activity()); }

  const Clock& clock;
  std::atomic<bool> stopping = false;
  std::vector<std::string> parts;  // The subjects of its conditions.
  DiskProbe probe;
  StallDetector detector;
  bool stalled = false;
  bool failing = false;
  JobStage stage;
  std::unique_ptr<StageThread> thread;
};

HealthMonitor::HealthMonitor(Deps deps)
    : deps_(std::move(deps)),
      stall_time_(std::max<Duration>(
          kMinStall, 2 * std::chrono::milliseconds(deps_.config->election_timeout_ms))),
      audit_check_(*deps_.conditions, deps_.self, deps_.config->audit.path),
      link_check_(*deps_.conditions) {}

HealthMonitor::~HealthMonitor() = default;

std::unique_ptr<HealthMonitor::Disk> HealthMonitor::NewDisk(std::vector<std::string> parts,
                                                            const std::string& directory,
                                                            const IoActivity* writer) const {
  // RocksDB's progress is not visible here, and a compaction can delay the probe, so a disk without
  // a known writer gets twice the time.
  const Duration limit = writer == nullptr ? 2 * stall_time_ : stall_time_;
  auto disk =
      std::make_unique<Disk>(deps_, directory, writer, static_cast<int>(limit / kSampleInterval));
  disk->parts = std::move(parts);
  return disk;
}

// A --wal-dir always gets its own probe, because equal device numbers do not prove that two paths
// share a disk, as on an overlay or a network file system.
void HealthMonitor::AddDataDisks() {
  const DataPaths paths = DataPaths::Of(*deps_.config);
  if (deps_.config->wal_dir.empty() && OnSameFileSystem(*deps_.env, paths.wal, paths.member)) {
    disks_.push_back(NewDisk({"data", "wal"}, paths.wal, deps_.wal));
  } else {
    disks_.push_back(NewDisk({"data"}, paths.member, nullptr));
    disks_.push_back(NewDisk({"wal"}, paths.wal, deps_.wal));
  }
  if (!OnSameFileSystem(*deps_.env, paths.snap, paths.member)) {
    disks_.push_back(NewDisk({"snap"}, paths.snap, nullptr));
  }
  disks_.front()->Repeat(deps_.measure_space);
}

// The probe's errors are ignored here, because the log file may be writable in a directory that is
// not.
void HealthMonitor::AddAuditDisk() {
  const std::string directory = ParentDir(deps_.config->audit.path);
  audit_disk_ = NewDisk({}, directory, &deps_.audit->activity());
  audit_disk_->Repeat([this, directory] {
    // The file may be a mount of its own. It is missing during a rotation.
    StatusOr<uint64_t> free_bytes = deps_.env->FreeBytes(deps_.config->audit.path);
    if (!free_bytes.ok()) free_bytes = deps_.env->FreeBytes(directory);
    audit_free_bytes_ = free_bytes.value_or(Env::kUnlimitedBytes);
    audit_out_of_inodes_ = deps_.env->FreeInodes(directory).value_or(std::nullopt) == uint64_t{0};
  });
}

void HealthMonitor::Start(JobStage& timers) {
  AddDataDisks();
  if (deps_.audit != nullptr && !audit::AuditStreamOf(deps_.config->audit.path)) AddAuditDisk();
  for (const std::unique_ptr<Disk>& disk : disks_) disk->Start();
  if (audit_disk_) audit_disk_->Start();
  timers.Add(*this);
  started_ = true;
}

void HealthMonitor::Stop() {
  disks_.clear();
  audit_disk_.reset();
}

TimePoint HealthMonitor::Step(TimePoint now) {
  for (const std::unique_ptr<Disk>& disk : disks_) {
    CheckStall(*disk);
    CheckFailure(*disk);
  }
  if (deps_.audit != nullptr) {
    const audit::Writer::Errors errors = deps_.audit->errors();
    audit_check_.Sample({.stalled = audit_disk_ && audit_disk_->SampleStall(),
                         .free_bytes = audit_free_bytes_.load(),
                         .out_of_inodes = audit_out_of_inodes_.load(),
                         .error = errors.last,
                         .failures = errors.count});
  }
  link_check_.Sample(deps_.links());
  return now + kSampleInterval;
}

void HealthMonitor::CheckStall(Disk& disk) {
  const bool stalled = disk.SampleStall();
  if (std::exchange(disk.stalled, stalled) == stalled) return;
  const std::string& directory = disk.probe.directory();
  if (!stalled) {
    LOG_INFO("the disk completes writes again", {"directory", directory});
    return SetCondition(ConditionType::kDiskStalled, disk, "");
  }
  LOG_WARN("the disk has stalled; the member is not ready until it completes a write",
           {"directory", directory}, {"expected-duration", stall_time_});
  SetCondition(ConditionType::kDiskStalled, disk,
               StrCat("A write to ", directory, " has been blocked for more than ",
                      stall_time_ / std::chrono::seconds(1), " seconds."));
}

void HealthMonitor::CheckFailure(Disk& disk) {
  const Status failure = disk.probe.failure();
  if (std::exchange(disk.failing, !failure.ok()) == !failure.ok()) return;
  const std::string& directory = disk.probe.directory();
  if (failure.ok()) {
    LOG_INFO("the disk accepts writes again", {"directory", directory});
    return SetCondition(ConditionType::kDiskFailing, disk, "");
  }
  LOG_WARN("the disk rejects writes", {"directory", directory}, {"error", failure});
  SetCondition(ConditionType::kDiskFailing, disk,
               StrCat("A test write failed: ", failure.message(), "."));
}

void HealthMonitor::SetCondition(ConditionType type, const Disk& disk, const std::string& detail) {
  for (const std::string& part : disk.parts) {
    if (detail.empty()) {
      deps_.conditions->Clear(type, part);
    } else {
      deps_.conditions->Raise(
          {.type = type, .subject = part, .members = {deps_.self}, .detail = detail});
    }
  }
}

}  // namespace kvorum::server
