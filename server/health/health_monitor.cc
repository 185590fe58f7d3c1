#include "server/health/health_monitor.h"

#include <utility>

#include "base/go/human_bytes.h"
#include "base/log/log.h"
#include "base/strings.h"
#include "mvcc/backend/directory/store_dir.h"
#include "server/datadir/data_paths.h"
#include "server/health/disk_probe.h"
#include "server/health/watched_disk.h"

namespace kvorum::server {
namespace {

// A shorter stay at the memory limit is ordinary backpressure.
constexpr Duration kMemoryLimitGrace = std::chrono::seconds(10);
constexpr Duration kMemoryCheckInterval = std::chrono::seconds(1);

Status CheckAccessToAll(Env& env, const DataPaths& paths) {
  for (const std::string& directory : {paths.data, paths.member, paths.wal, paths.snap}) {
    RETURN_IF_ERROR(CheckDirectoryAccess(env, directory));
  }
  const StatusOr<std::string> backend = mvcc::CurrentStoreDir(env, paths.member);
  return backend.ok() ? CheckDirectoryAccess(env, *backend) : absl::OkStatus();
}

// Open files outlast a chown or chmod, so no write reveals it until the member needs a new file.
void ReportAccess(const HealthMonitor::Deps& deps, const DataPaths& paths) {
  const Status access = CheckAccessToAll(*deps.env, paths);
  const bool was_denied = deps.conditions->Has(ConditionType::kDiskFailing, kNoAccessSubject);
  if (access.ok()) {
    if (was_denied) LOG_INFO("the member has access to its directories again");
    return deps.conditions->Clear(ConditionType::kDiskFailing, kNoAccessSubject);
  }
  if (!was_denied) {
    LOG_WARN("the member has lost access to a directory, and can serve only from its open files",
             {"error", access});
  }
  deps.conditions->Raise(
      {.type = ConditionType::kDiskFailing,
       .subject = kNoAccessSubject,
       .members = {deps.self},
       .detail = StrCat("The member has lost access to a directory: ", access.message(), ".")});
}

}  // namespace

struct HealthMonitor::Disk : WatchedDisk {
  using WatchedDisk::WatchedDisk;

  std::vector<std::string> parts;  // The subjects of its conditions.
  bool stalled = false;
  bool failing = false;
};

HealthMonitor::HealthMonitor(Deps deps)
    : deps_(std::move(deps)),
      link_check_(*deps_.conditions),
      slowness_(deps_.self, std::chrono::milliseconds(deps_.config->election_timeout_ms),
                *deps_.conditions) {}

HealthMonitor::~HealthMonitor() = default;

std::unique_ptr<HealthMonitor::Disk> HealthMonitor::NewDisk(std::vector<std::string> parts,
                                                            const std::string& directory) const {
  const auto place =
      parts.back() == "wal" ? DiskProbe::Writer::kOnThisDisk : DiskProbe::Writer::kElsewhere;
  auto disk =
      std::make_unique<Disk>(*deps_.config, *deps_.env, *deps_.clock, directory, *deps_.wal, place);
  disk->parts = std::move(parts);
  return disk;
}

// A --wal-dir always gets its own probe, because equal device numbers do not prove that two paths
// share a disk, as on an overlay or a network file system.
void HealthMonitor::AddDataDisks() {
  const DataPaths paths = DataPaths::Of(*deps_.config);
  if (deps_.config->wal_dir.empty() && OnSameFileSystem(*deps_.env, paths.wal, paths.member)) {
    disks_.push_back(NewDisk({"data", "wal"}, paths.wal));
  } else {
    disks_.push_back(NewDisk({"data"}, paths.member));
    disks_.push_back(NewDisk({"wal"}, paths.wal));
  }
  if (!OnSameFileSystem(*deps_.env, paths.snap, paths.member)) {
    disks_.push_back(NewDisk({"snap"}, paths.snap));
  }
  disks_.front()->Repeat([this, paths] {
    ReportAccess(deps_, paths);
    deps_.measure_space();
  });
}

void HealthMonitor::Start(JobStage& timers) {
  AddDataDisks();
  for (const std::unique_ptr<Disk>& disk : disks_) disk->Start();
  timers.Add(*this);
  started_ = true;
}

void HealthMonitor::Stop() {
  stopped_ = true;
  for (const std::unique_ptr<Disk>& disk : disks_) disk->Stop();
}

std::vector<Condition> HealthMonitor::ProbeDisks(Duration max_age) {
  std::vector<Condition> suspected;
  if (!started() || stopped_.load()) return suspected;
  for (const std::unique_ptr<Disk>& disk : disks_) {
    const std::string& part = disk->parts.back();
    if (deps_.conditions->Has(ConditionType::kDiskStalled, part) ||
        deps_.conditions->Has(ConditionType::kDiskFailing, part)) {
      continue;
    }
    // A failure is still pending until the next Step has raised its condition.
    if (!disk->RequestProbe(max_age) && disk->probe().failure().ok()) continue;
    suspected.push_back(
        {.type = ConditionType::kDiskStalled,
         .subject = part,
         .members = {deps_.self},
         .detail = StrCat("A test write to ", disk->probe().directory(), " has not completed.")});
  }
  return suspected;
}

TimePoint HealthMonitor::Step(TimePoint now) {
  const PeerMap peers = deps_.peers->Current();
  for (const std::unique_ptr<Disk>& disk : disks_) {
    CheckStall(*disk);
    CheckFailure(*disk);
    if (disk->parts.back() == "wal") CheckSlowness(now, *disk, peers);
  }
  LinkCheck::Links links;
  for (const auto& [id, peer] : peers) links[id] = peer.link.active_since;
  link_check_.Sample(links);
  return now + WatchedDisk::kSampleInterval;
}

TimePoint HealthMonitor::CheckMemory(TimePoint now) {
  if (!deps_.memory->exists()) return TimePoint::max();
  if (!deps_.memory->Reached()) {
    below_limit_at_ = now;
    deps_.conditions->Clear(ConditionType::kMemoryLimit);
  } else if (now - below_limit_at_ >= kMemoryLimitGrace) {
    std::string detail =
        StrCat("The limit is ", HumanBytes(deps_.config->memory_limit_bytes),
               ", and the key index takes ", HumanBytes((*deps_.store)->index_bytes()), ".");
    if (const int64_t cgroup = deps_.config->cgroup_memory_bytes; cgroup > 0) {
      detail += StrCat(" The limit is derived from the cgroup's ", HumanBytes(cgroup),
                       ", so raise the memory limit of the container or service.");
    }
    if (const int64_t reserved = deps_.memory->reserved(); reserved > 0) {
      detail += StrCat(" The expiry of the largest lease needs ", HumanBytes(reserved), ".");
    }
    deps_.conditions->Raise({.type = ConditionType::kMemoryLimit,
                             .members = {deps_.self},
                             .detail = std::move(detail)});
  }
  return now + kMemoryCheckInterval;
}

void HealthMonitor::CheckSlowness(TimePoint now, Disk& wal_disk, const PeerMap& peers) {
  if (now < next_slowness_sample_) return;
  next_slowness_sample_ = now + SlownessCheck::kSampleInterval;
  const IoActivity::State wal = deps_.wal->Read();
  const IoActivity::State probe = wal_disk.probe().activity();
  const SlownessCheck::Needs needs = slowness_.Sample(
      now, deps_.ticks(), {wal.writes + probe.writes, wal.write_time + probe.write_time}, peers);
  if (needs.disk_test) wal_disk.RequestProbe(SlownessCheck::kSampleInterval);
  if (!needs.reports) return;
  for (const auto& [id, peer] : peers) deps_.peers->Poll(id, SlownessCheck::kPollInterval);
}

void HealthMonitor::CheckStall(Disk& disk) {
  const bool stalled = disk.SampleStall();
  if (std::exchange(disk.stalled, stalled) == stalled) return;
  const std::string& directory = disk.probe().directory();
  if (!stalled) {
    LOG_INFO("the disk completes writes again", {"directory", directory});
    return SetCondition(ConditionType::kDiskStalled, disk, "");
  }
  const Duration stall_time = WatchedDisk::StallTime(*deps_.config);
  LOG_WARN("the disk has stalled; the member is not ready until it completes a write",
           {"directory", directory}, {"expected-duration", stall_time});
  SetCondition(ConditionType::kDiskStalled, disk,
               StrCat("A write to ", directory, " has been blocked for more than ",
                      stall_time / std::chrono::seconds(1), " seconds."));
}

void HealthMonitor::CheckFailure(Disk& disk) {
  const Status failure = disk.probe().failure();
  if (std::exchange(disk.failing, !failure.ok()) == !failure.ok()) return;
  const std::string& directory = disk.probe().directory();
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
