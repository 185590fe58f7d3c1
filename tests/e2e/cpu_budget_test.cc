// A member's threads follow its CPU budget, not the host's CPUs. large_host.cc simulates the host.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "tests/e2e/process.h"

namespace kvorum::e2e::cpu_budget {
namespace {

using ::testing::HasSubstr;

class LargeHostTest : public ::testing::Test {
 protected:
  // Returns the options of a member in a cgroup whose cpu.max is `cpu_max`.
  Member::Options InCgroup(const std::string& cpu_max, const std::string& gomaxprocs) const {
    const std::string& dir = dir_.path();
    std::ofstream(dir + "/cgroup") << "0::/\n";
    std::ofstream(dir + "/mountinfo") << "31 22 0:27 / " << dir << " rw - cgroup2 cgroup2 rw\n";
    std::ofstream(dir + "/cpu.max") << cpu_max << "\n";
    return {.data_dir = dir + "/data",
            .extra_args = {},
            .env = {std::string("LD_PRELOAD=") + LARGE_HOST_LIBRARY, "LARGE_HOST_PROC=" + dir,
                    "GOMAXPROCS=" + gomaxprocs}};
  }

  // Serves a write and a read, and returns the number of threads afterwards.
  static std::ptrdiff_t ThreadsInService(Member& member) {
    EXPECT_EQ(member.Etcdctl({"put", "key", "value"}).exit_code, 0);
    EXPECT_THAT(member.Etcdctl({"get", "", "--prefix"}).out, HasSubstr("value"));
    const std::string tasks = "/proc/" + std::to_string(member.process().pid()) + "/task";
    return std::distance(std::filesystem::directory_iterator(tasks), {});
  }

  const ScratchDir dir_;
};

TEST_F(LargeHostTest, MemberWithOneCpuHasFewThreads) {
  Member member(InCgroup("100000 100000", ""));
  EXPECT_THAT(member.process().output(),
              HasSubstr(R"("cpu-budget":1,"affinity-cpus":192,"cgroup-quota":"1")"));
  EXPECT_EQ(ReadMetric(member.endpoint(), "kvorum_cpu_budget"), 1u);
  EXPECT_LE(ThreadsInService(member), 40);
}

TEST_F(LargeHostTest, MemberDerivesItsMemoryLimitFromTheCgroup) {
  std::ofstream(dir_.path() + "/memory.max") << "20000000000\n";
  Member member(InCgroup("100000 100000", ""));
  EXPECT_THAT(member.process().output(), HasSubstr(R"("memory-limit-bytes":"19000000000")"));
}

TEST_F(LargeHostTest, GomaxprocsOverridesTheQuota) {
  Member member(InCgroup("100000 100000", "3"));
  EXPECT_EQ(ReadMetric(member.endpoint(), "kvorum_cpu_budget"), 3u);
}

TEST_F(LargeHostTest, UnlimitedMemberStartsThreadsOnDemandAndIgnoresAnInvalidGomaxprocs) {
  Member member(InCgroup("max 100000", "500m"));
  EXPECT_THAT(member.process().output(), HasSubstr("ignoring GOMAXPROCS"));
  EXPECT_EQ(ReadMetric(member.endpoint(), "kvorum_cpu_budget"), 192u);
  EXPECT_LE(ThreadsInService(member), 100);
}

}  // namespace
}  // namespace kvorum::e2e::cpu_budget
