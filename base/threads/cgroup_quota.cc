#include "base/threads/cgroup_quota.h"

#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <string_view>
#include <vector>

namespace kvorum {
namespace {

// The process's cgroup in the hierarchy that has a given controller.
struct OwnCgroup {
  bool v1 = false;
  std::string path;  // Relative to the root of the cgroup namespace.
};

struct CgroupMount {
  std::string cgroup;     // The cgroup at the top of the mount, in the form of OwnCgroup::path.
  std::string directory;  // The mount point.
};

bool ListsController(const std::string& list, std::string_view controller) {
  const std::vector<std::string> names = absl::StrSplit(list, ',');
  return std::ranges::contains(names, controller);
}

// Each line is "ID:CONTROLLERS:PATH", and v2 has the ID 0. A host can use both versions, but a
// controller that is bound to v1 is unavailable in v2.
std::optional<OwnCgroup> FindOwnCgroup(const std::string& root, std::string_view controller) {
  std::optional<OwnCgroup> unified;
  std::ifstream file(root + "/proc/self/cgroup");
  for (std::string line; std::getline(file, line);) {
    const std::vector<std::string> fields = absl::StrSplit(line, absl::MaxSplits(':', 2));
    if (fields.size() != 3) continue;
    if (ListsController(fields[1], controller)) return OwnCgroup{.v1 = true, .path = fields[2]};
    if (fields[0] == "0") unified = OwnCgroup{.v1 = false, .path = fields[2]};
  }
  return unified;
}

std::string UnescapeMountPath(const std::string& path) {
  return absl::StrReplaceAll(path,
                             {{"\\040", " "}, {"\\011", "\t"}, {"\\012", "\n"}, {"\\134", "\\"}});
}

// Each line is "ID PARENT DEVICE ROOT MOUNT_POINT OPTIONS [TAG...] - TYPE SOURCE SUPER_OPTIONS".
std::vector<CgroupMount> FindCgroupMounts(const std::string& root, std::string_view controller,
                                          bool v1) {
  std::vector<CgroupMount> mounts;
  std::ifstream file(root + "/proc/self/mountinfo");
  for (std::string line; std::getline(file, line);) {
    const std::vector<std::string> fields = absl::StrSplit(line, ' ');
    if (fields.size() < 10) continue;
    const std::string& type = fields[fields.size() - 3];
    if (v1 ? type == "cgroup" && ListsController(fields.back(), controller) : type == "cgroup2") {
      mounts.push_back({.cgroup = UnescapeMountPath(fields[3]),
                        .directory = root + UnescapeMountPath(fields[4])});
    }
  }
  return mounts;
}

// Returns the directories of the cgroup at `path` and of its ancestors within `mount`. Returns none
// if the cgroup is outside the mount.
std::vector<std::string> CgroupDirectories(const CgroupMount& mount, const std::string& path) {
  const std::vector<std::string> top = absl::StrSplit(mount.cgroup, '/', absl::SkipEmpty());
  const std::vector<std::string> names = absl::StrSplit(path, '/', absl::SkipEmpty());
  const auto [unmatched, below] = std::mismatch(top.begin(), top.end(), names.begin(), names.end());
  if (unmatched != top.end()) return {};
  std::vector<std::string> directories = {mount.directory};
  for (auto name = below; name != names.end(); ++name) {
    if (*name == "..") return {};
    directories.push_back(directories.back() + "/" + *name);
  }
  return directories;
}

// Returns the lowest value that `read` finds in the process's cgroup and in its mounted ancestors.
template <typename T>
std::optional<T> LowestCgroupLimit(const std::string& root, std::string_view controller,
                                   std::optional<T> (*read)(const std::string&, bool)) {
  const std::optional<OwnCgroup> cgroup = FindOwnCgroup(root, controller);
  if (!cgroup) return std::nullopt;
  std::optional<T> lowest;
  for (const CgroupMount& mount : FindCgroupMounts(root, controller, cgroup->v1)) {
    for (const std::string& directory : CgroupDirectories(mount, cgroup->path)) {
      const std::optional<T> limit = read(directory, cgroup->v1);
      if (limit && (!lowest || *limit < *lowest)) lowest = limit;
    }
  }
  return lowest;
}

// An unlimited quota is -1 in v1 and "max" in v2.
std::optional<double> ReadQuotaOfCgroup(const std::string& directory, bool v1) {
  int64_t quota = 0;
  int64_t period = 0;
  if (v1) {
    std::ifstream(directory + "/cpu.cfs_quota_us") >> quota;
    std::ifstream(directory + "/cpu.cfs_period_us") >> period;
  } else {
    std::ifstream(directory + "/cpu.max") >> quota >> period;
  }
  if (quota <= 0 || period <= 0) return std::nullopt;
  return static_cast<double>(quota) / static_cast<double>(period);
}

// No limit reads as "max" in v2, and as almost 2^63 in v1.
std::optional<int64_t> ReadMemoryLimitOfCgroup(const std::string& directory, bool v1) {
  constexpr int64_t kUnlimitedFrom = int64_t{1} << 62;
  int64_t bytes = 0;
  std::ifstream(directory + (v1 ? "/memory.limit_in_bytes" : "/memory.max")) >> bytes;
  if (v1) {
    // This also covers the ancestors that a container cannot see, such as its pod.
    std::ifstream stat(directory + "/memory.stat");
    for (std::string name; stat >> name;) {
      if (name == "hierarchical_memory_limit") stat >> bytes;
    }
  }
  if (bytes <= 0 || bytes >= kUnlimitedFrom) return std::nullopt;
  return bytes;
}

}  // namespace

std::optional<double> ReadCgroupCpuQuota(const std::string& root) {
  return LowestCgroupLimit(root, "cpu", ReadQuotaOfCgroup);
}

std::optional<int64_t> ReadCgroupMemoryLimit(const std::string& root) {
  return LowestCgroupLimit(root, "memory", ReadMemoryLimitOfCgroup);
}

}  // namespace kvorum
