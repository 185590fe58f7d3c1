#include "server/space/disk_space_guard.h"

#include <algorithm>
#include <optional>

#include "base/log/log.h"
#include "base/strings.h"

namespace kvorum::server {
namespace {

// Returns the space that a new file in `dir` can use.
uint64_t SpaceForNewFile(Env& env, const std::string& dir) {
  if (env.FreeInodes(dir).value_or(std::nullopt) == uint64_t{0}) return 0;
  return env.FreeBytes(dir).value_or(0);
}

}  // namespace

bool DiskSpaceGuard::Refuses(int64_t cost) {
  if (cost == 0) return false;
  // A fast disk can fill up before the next periodic check.
  if (admitted_since_check_.fetch_add(cost, std::memory_order_relaxed) + cost > kRecheckBytes) {
    Check();
  } else {
    Refresh();
  }
  return low_.load(std::memory_order_relaxed);
}

void DiskSpaceGuard::Refresh() {
  const int64_t now = options_.clock->Now().time_since_epoch().count();
  int64_t next_check = next_check_.load(std::memory_order_relaxed);
  if (now >= next_check && next_check_.compare_exchange_strong(next_check, now + kInterval.count()))
    Check();
}

TimePoint DiskSpaceGuard::Step(TimePoint now) {
  Refresh();
  return usage_.Step(now);
}

void DiskSpaceGuard::RefreshAll() {
  Refresh();
  usage_.MeasureFree();
}

uint64_t DiskSpaceGuard::AssuredWalBytes() const {
  const WalStage& log = *options_.log;
  const bool tight = !wal_disk_has_space_.load(std::memory_order_relaxed);
  if (log.waits_for_space() || (tight && log.writes_need_space())) return 0;
  // ReclaimSpace may take the spare segment. Half of the rest is left for the records' overhead.
  const uint64_t excluded = kReservedWalBytes + (tight ? log.spare_bytes() : 0);
  return (std::max(log.free_bytes(), excluded) - excluded) / 2;
}

bool DiskSpaceGuard::NextSegmentFits(uint64_t free_bytes) const {
  return options_.log->spare_bytes() > 0 || free_bytes >= options_.segment_bytes;
}

void DiskSpaceGuard::ReclaimSpace() {
  if (wal_shares_disk_) options_.log->YieldSpareBytes();
}

DiskSpaceGuard::Deficit DiskSpaceGuard::Measure(int64_t left) {
  const WalStage& log = *options_.log;
  const bool shared = wal_shares_disk_;
  // The store can use the spare segment's space only until the WAL starts writing to it.
  const uint64_t spare = log.spare_bytes();
  const bool wal_has_spare = shared && log.free_bytes() >= spare + kReservedWalBytes;
  int64_t lacking = kReservedBytes - left - (wal_has_spare ? static_cast<int64_t>(spare) : 0);
  // The WAL allocates its next segment on demand, so there must be space for one.
  const bool wal_nearly_full = log.free_bytes() < kReservedWalBytes;
  if (wal_nearly_full && shared)
    lacking = std::max(lacking, int64_t{wal::kSegmentBytes} + 1 - left);
  const bool of_wal = wal_nearly_full && !shared && lacking <= 0 &&
                      !NextSegmentFits(SpaceForNewFile(*options_.env, options_.paths.wal));
  Deficit lack{.low = lacking > 0 || of_wal,
               .directory = of_wal ? options_.paths.wal : store_directory_};
  if (!lack.low) return !shared && log.writes_need_space() ? MeasureWalDisk() : lack;
  lack.free_bytes = options_.env->FreeBytes(lack.directory).value_or(0);
  lack.needed_bytes =
      of_wal ? options_.segment_bytes : lack.free_bytes + static_cast<uint64_t>(lacking);
  return lack;
}

DiskSpaceGuard::Deficit DiskSpaceGuard::MeasureWalDisk() {
  const uint64_t free = options_.env->FreeBytes(options_.paths.wal).value_or(Env::kUnlimitedBytes);
  const bool low = free + options_.log->spare_bytes() < uint64_t{kReservedBytes};
  return {.low = low,
          .directory = low ? options_.paths.wal : store_directory_,
          .free_bytes = free,
          .needed_bytes = kReservedBytes};
}

// A file system that does not respond must not capture one event loop after another.
void DiskSpaceGuard::Check() {
  if (checking_.exchange(true)) return;
  Update();
  checking_ = false;
}

void DiskSpaceGuard::Update() {
  admitted_since_check_.store(0, std::memory_order_relaxed);
  const StatusOr<int64_t> left = (*options_.store)->backend().BytesLeft();
  if (!left.ok()) return;
  if (*left < 0) ReclaimSpace();  // The memtables would not fit.
  wal_disk_has_space_ = wal_shares_disk_ ? *left >= int64_t{wal::kSegmentBytes}
                                         : !options_.log->writes_need_space() ||
                                               SpaceForNewFile(*options_.env, options_.paths.wal) >=
                                                   wal::kSegmentBytes;
  Deficit lack = Measure(*left);
  if (lack.low && lack.free_bytes >= lack.needed_bytes) {
    const std::optional<uint64_t> inodes =
        options_.env->FreeInodes(lack.directory).value_or(std::nullopt);
    lack.out_of_inodes = inodes && *inodes < DiskUsage::kInodesExhausted;
  }
  {
    absl::MutexLock lock(&mutex_);
    lack_ = lack;
  }
  if (low_.exchange(lack.low) == lack.low) return;
  if (lack.out_of_inodes) {
    LOG_WARN("no inodes are free; rejecting requests that need more space",
             {"directory", lack.directory});
  } else if (lack.low) {
    LOG_WARN("disk space is low; rejecting requests that need more space",
             {"directory", lack.directory}, {"free-bytes", lack.free_bytes},
             {"needed-bytes", lack.needed_bytes});
    options_.on_low();
  } else {
    LOG_INFO("disk space is available again; accepting all requests", {"directory", lack.directory},
             {"free-bytes", options_.env->FreeBytes(lack.directory).value_or(0)});
  }
}

std::string DiskSpaceGuard::Shortage() const {
  if (!low_.load(std::memory_order_relaxed)) return "";
  absl::MutexLock lock(&mutex_);
  if (lack_.out_of_inodes) {
    return StrCat("etcdserver: disk space is low in ", lack_.directory, ": no inodes are free");
  }
  return StrCat("etcdserver: disk space is low in ", lack_.directory, ": ", lack_.free_bytes,
                " bytes are free, writes need ", lack_.needed_bytes);
}

}  // namespace kvorum::server
