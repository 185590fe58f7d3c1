#include "base/threads/cgroup_quota.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <optional>
#include <string>

#include "tests/testing/temp_dir.h"

namespace kvorum {
namespace {

class CgroupQuotaTest : public testing::Test {
 protected:
  void Write(const std::string& path, const std::string& text) {
    const std::filesystem::path file = root_.path() + path;
    std::filesystem::create_directories(file.parent_path());
    std::ofstream(file) << text << "\n";
  }
  void Mount(const std::string& cgroup, const std::string& directory, const std::string& type,
             const std::string& options) {
    mounts_ += "\n31 22 0:27 " + cgroup + " " + directory + " rw,nosuid shared:9 master:2 - " +
               type + " cgroup " + options;
    Write("/proc/self/mountinfo", mounts_);
  }
  void SetV1Quota(const std::string& directory, const std::string& quota) {
    Write(directory + "/cpu.cfs_quota_us", quota);
    Write(directory + "/cpu.cfs_period_us", "100000");
  }
  std::optional<double> Quota() const { return ReadCgroupCpuQuota(root_.path()); }

  const TempDir root_;
  std::string mounts_ = "22 1 8:1 / / rw,relatime - ext4 /dev/sda1 rw";
};

TEST_F(CgroupQuotaTest, HasNoQuotaWithoutCgroups) {
  EXPECT_EQ(Quota(), std::nullopt);
  Write("/proc/self/cgroup", "0::/");
  EXPECT_EQ(Quota(), std::nullopt);
}

TEST_F(CgroupQuotaTest, V2UsesTheLowestQuotaOfTheCgroupAndItsAncestors) {
  Write("/proc/self/cgroup", "0::/pods/a:b/etcd");
  Mount("/", "/cg", "cgroup2", "rw");
  Write("/cg/pods/a:b/etcd/cpu.max", "max 100000");
  Write("/cg/pods/other/cpu.max", "1000 100000");
  EXPECT_EQ(Quota(), std::nullopt);
  Write("/cg/pods/cpu.max", "400000 100000");
  EXPECT_EQ(Quota(), 4);
  Write("/cg/pods/a:b/etcd/cpu.max", "800000 100000");
  EXPECT_EQ(Quota(), 4);
  Write("/cg/pods/a:b/etcd/cpu.max", "75000 50000");
  EXPECT_EQ(Quota(), 1.5);
}

TEST_F(CgroupQuotaTest, ReadsTheRootOfACgroupNamespace) {
  Write("/proc/self/cgroup", "0::/");
  Mount("/", "/my\\040cgroups", "cgroup2", "rw");
  Write("/my cgroups/cpu.max", "50000 100000");
  EXPECT_EQ(Quota(), 0.5);
}

TEST_F(CgroupQuotaTest, V1TakesPrecedenceOnAHybridHost) {
  Write("/proc/self/cgroup", "0::/a\n4:cpuset:/b\n3:cpuacct,cpu:/a/b\n2:cpuacct2:/b");
  Mount("/", "/cg/unified", "cgroup2", "rw");
  Mount("/", "/cg/cpuset", "cgroup", "rw,cpuset");
  Mount("/", "/cg/cpu", "cgroup", "rw,cpuacct,cpu");
  Write("/cg/unified/a/cpu.max", "100000 100000");
  SetV1Quota("/cg/cpuset/a", "100000");
  SetV1Quota("/cg/cpu/a/b", "-1");
  EXPECT_EQ(Quota(), std::nullopt);
  SetV1Quota("/cg/cpu/a", "300000");
  EXPECT_EQ(Quota(), 3);
}

// Without a cgroup namespace, a container sees its full path, but only its own cgroup is mounted.
TEST_F(CgroupQuotaTest, ResolvesThePathWithinAMountedSubtree) {
  Write("/proc/self/cgroup", "3:cpu:/docker/abc/inner");
  Mount("/docker/abc", "/cg", "cgroup", "rw,cpu");
  SetV1Quota("/cg", "400000");
  SetV1Quota("/cg/inner", "200000");
  EXPECT_EQ(Quota(), 2);
}

TEST_F(CgroupQuotaTest, IgnoresMountsThatDoNotContainTheCgroup) {
  Write("/cg/cpu.max", "100000 100000");
  Mount("/docker/ab", "/cg", "cgroup2", "rw");
  Write("/proc/self/cgroup", "0::/docker/abc");
  EXPECT_EQ(Quota(), std::nullopt);
  // The process was moved out of its cgroup namespace.
  Mount("/", "/cg", "cgroup2", "rw");
  Write("/proc/self/cgroup", "0::/../sibling");
  EXPECT_EQ(Quota(), std::nullopt);
  Mount("/..", "/host", "cgroup2", "rw");
  Write("/host/sibling/cpu.max", "200000 100000");
  EXPECT_EQ(Quota(), 2);
}

TEST_F(CgroupQuotaTest, IgnoresMalformedFiles) {
  Write("/proc/self/cgroup", "garbage\n\n0::/");
  mounts_ += "\n\n1 2 3";
  Mount("/", "/cg", "cgroup2", "rw");
  for (const char* const text : {"", "100000", "100000 0", "0 100000", "-5 100000", "x y"}) {
    Write("/cg/cpu.max", text);
    EXPECT_EQ(Quota(), std::nullopt) << text;
  }
  Write("/cg/cpu.max", "100000 100000");
  EXPECT_EQ(Quota(), 1);
}

TEST_F(CgroupQuotaTest, V2UsesTheLowestHardMemoryLimit) {
  Write("/proc/self/cgroup", "0::/system.slice/kvorum.service");
  Mount("/", "/cg", "cgroup2", "rw");
  Write("/cg/system.slice/kvorum.service/memory.max", "max");
  Write("/cg/system.slice/kvorum.service/memory.high", "1000");
  EXPECT_EQ(ReadCgroupMemoryLimit(root_.path()), std::nullopt);
  Write("/cg/system.slice/memory.max", "8589934592");
  EXPECT_EQ(ReadCgroupMemoryLimit(root_.path()), 8589934592);
  Write("/cg/system.slice/kvorum.service/memory.max", "201326592");
  EXPECT_EQ(ReadCgroupMemoryLimit(root_.path()), 201326592);
}

TEST_F(CgroupQuotaTest, V1FindsTheMemoryLimitOfAHiddenAncestor) {
  Write("/proc/self/cgroup", "0::/\n4:memory:/pod/etcd\n3:cpu:/other");
  Mount("/pod/etcd", "/cg/memory", "cgroup", "rw,memory");
  Write("/cg/memory/memory.limit_in_bytes", "9223372036854771712");
  EXPECT_EQ(ReadCgroupMemoryLimit(root_.path()), std::nullopt);
  Write("/cg/memory/memory.limit_in_bytes", "4000");
  EXPECT_EQ(ReadCgroupMemoryLimit(root_.path()), 4000);
  Write("/cg/memory/memory.stat",
        "rss 10\nhierarchical_memory_limit 3000\nhierarchical_memsw_limit 6000");
  EXPECT_EQ(ReadCgroupMemoryLimit(root_.path()), 3000);
}

}  // namespace
}  // namespace kvorum
