#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <fstream>
#include <string>
#include <vector>

#include "cmd/kvorum/flags/flags.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::flags {
namespace {

class DerivedMemoryLimitTest : public ::testing::Test {
 protected:
  static Outcome InCgroup(int64_t mebibytes, std::vector<std::string> args = {},
                          const std::vector<std::string>& environment = {}) {
    args.insert(args.begin(), "kvorum");
    return ParseFlags(args, environment, /*default_host=*/"", mebibytes << 20);
  }
  // Returns the limit in MiB, or -1 if the start fails.
  static int64_t LimitOf(const Outcome& outcome) {
    return outcome.config ? outcome.config->memory_limit_bytes >> 20 : -1;
  }
  std::string FileFlag(const std::string& yaml) {
    std::ofstream(dir_ / "kvorum.yml") << yaml;
    return "--config-file=" + dir_ / "kvorum.yml";
  }

  TempDir dir_;
};

TEST_F(DerivedMemoryLimitTest, AnUnsetLimitFollowsTheCgroup) {
  EXPECT_EQ(LimitOf(InCgroup(0)), 0);
  EXPECT_EQ(LimitOf(InCgroup(200, {}, {"ETCD_MEMORY_LIMIT_BYTES="})), 190);
  EXPECT_EQ(LimitOf(InCgroup(200, {FileFlag("name: a")})), 190);
  const Outcome outcome = InCgroup(200);
  ASSERT_EQ(LimitOf(outcome), 190);
  EXPECT_EQ(outcome.config->cgroup_memory_bytes, 200 << 20);
  EXPECT_EQ(outcome.config->log_bounds.snapshot_bytes, (190u << 20) / 8);
  EXPECT_THAT(outcome.doubts, ::testing::IsEmpty());
}

TEST_F(DerivedMemoryLimitTest, AnExplicitLimitStays) {
  EXPECT_EQ(LimitOf(InCgroup(200, {"--memory-limit-bytes=0"})), 0);
  EXPECT_EQ(LimitOf(InCgroup(200, {}, {"ETCD_MEMORY_LIMIT_BYTES=0"})), 0);
  EXPECT_EQ(LimitOf(InCgroup(200, {FileFlag("memory-limit-bytes: 0")})), 0);
  const Outcome outcome = InCgroup(200, {"--memory-limit-bytes=1GiB"});
  ASSERT_EQ(LimitOf(outcome), 1024);
  EXPECT_EQ(outcome.config->cgroup_memory_bytes, 0);
}

TEST_F(DerivedMemoryLimitTest, ASmallCgroupDoesNotFailTheStart) {
  EXPECT_EQ(LimitOf(InCgroup(100)), 95);
  EXPECT_EQ(LimitOf(InCgroup(32)), 64);
}

TEST_F(DerivedMemoryLimitTest, AZeroBesideAConfigurationFileIsDoubtedIfItWouldMatter) {
  const std::vector<std::string> zero = {"ETCD_MEMORY_LIMIT_BYTES=0"};
  EXPECT_THAT(InCgroup(0, {FileFlag("name: a")}, zero).doubts, ::testing::IsEmpty());
  const health::Doubts doubts = InCgroup(200, {FileFlag("name: a")}, zero).doubts;
  ASSERT_EQ(doubts.size(), 1u);
  EXPECT_EQ(doubts[0].flag, "memory-limit-bytes");
  EXPECT_FALSE(doubts[0].ineffective);
}

}  // namespace
}  // namespace kvorum::flags
