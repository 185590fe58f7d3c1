#include "server/space/disk_usage.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "base/log/log.h"
#include "server/takeover/etcd_files.h"

namespace kvorum::server {

// Files may be deleted during the walk; those count as 0.
uint64_t DiskUsage::BytesBelow(const std::string& dir) const {
  uint64_t bytes = 0;
  for (const std::string& name : env_.List(dir).value_or(std::vector<std::string>())) {
    const std::string path = JoinPath(dir, name);
    const StatusOr<FileInfo> info = env_.Stat(path);
    if (info.ok()) bytes += info->is_directory ? BytesBelow(path) : info->size;
  }
  return bytes;
}

DiskUsage::Deps DiskUsage::Used() const {
  Deps used{{"wal", BytesBelow(paths_.wal)}, {"snap", BytesBelow(paths_.snap)}, {"store", 0}};
  // The reserve at the end of snap/db is a hole.
  const uint64_t size = env_.Stat(paths_.etcd_database()).value_or(FileInfo()).size;
  const uint64_t pages = size == 0 ? 0 : EtcdDatabaseBytes(env_, paths_).value_or(size);
  used["snap"] -= std::min(used["snap"], size - std::min(size, pages));
  for (const std::string& name : env_.List(paths_.member).value_or(std::vector<std::string>())) {
    if (name.starts_with("store-")) used["store"] += BytesBelow(JoinPath(paths_.member, name));
    if (name.starts_with("checkpoint")) used["snap"] += BytesBelow(JoinPath(paths_.member, name));
  }
  return used;
}

void DiskUsage::MeasureFree() {
  Deps free;
  Deps inodes;
  std::string exhausted;  // A directory whose file system has run out of inodes.
  const auto measure = [&](const std::string& part, const std::string& dir) {
    const StatusOr<uint64_t> bytes = env_.FreeBytes(dir);
    if (bytes.ok() && *bytes < Env::kUnlimitedBytes) free[part] = *bytes;
    const std::optional<uint64_t> files = env_.FreeInodes(dir).value_or(std::nullopt);
    if (files) inodes[part] = *files;
    if (files && *files < kInodesExhausted && exhausted.empty()) exhausted = dir;
  };
  measure("data", paths_.member);
  measure("wal", paths_.wal);
  if (!OnSameFileSystem(env_, paths_.snap, paths_.member)) measure("snap", paths_.snap);
  const bool was_exhausted = out_of_inodes_.exchange(!exhausted.empty());
  if (!exhausted.empty() && !was_exhausted) {
    LOG_WARN("the file system has run out of inodes; writes fail once they need a new file",
             {"directory", exhausted});
  } else if (exhausted.empty() && was_exhausted) {
    LOG_INFO("the file system has free inodes again");
  }
  absl::MutexLock lock(&mutex_);
  free_ = std::move(free);
  free_inodes_ = std::move(inodes);
}

TimePoint DiskUsage::Step(TimePoint now) {
  MeasureFree();
  Deps used = Used();
  absl::MutexLock lock(&mutex_);
  used_ = std::move(used);
  return now + kInterval;
}

std::map<std::string, uint64_t> DiskUsage::free_inodes() const {
  absl::MutexLock lock(&mutex_);
  return free_inodes_;
}

std::map<std::string, uint64_t> DiskUsage::free_bytes() const {
  absl::MutexLock lock(&mutex_);
  return free_;
}

void DiskUsage::Collect(metrics::Samples* samples) const {
  absl::MutexLock lock(&mutex_);
  for (const auto& [part, bytes] : used_) {
    samples->AddGauge(
        "kvorum_disk_used_bytes",
        "Bytes of disk space used by the WAL, the snapshot files and the RocksDB backend.",
        static_cast<double>(bytes), {{"part", part}});
  }
  for (const auto& [part, bytes] : free_) {
    samples->AddGauge(
        "kvorum_disk_free_bytes",
        "Bytes of free disk space on the file systems of the data directory and the WAL.",
        static_cast<double>(bytes), {{"part", part}});
  }
  for (const auto& [part, inodes] : free_inodes_) {
    samples->AddGauge("kvorum_disk_free_inodes",
                      "Free inodes on the file systems of the data directory and the WAL.",
                      static_cast<double>(inodes), {{"part", part}});
  }
}

}  // namespace kvorum::server
