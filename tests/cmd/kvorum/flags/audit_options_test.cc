#include "cmd/kvorum/flags/audit_options.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>

#include "cmd/kvorum/flags/flags.h"
#include "features/audit/options.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::flags {
namespace {

TEST(AuditOptionsTest, TheDefaultsAreThoseOfTheOptions) {
  const audit::Options options = ParseFlags({"kvorum"}, {}).audit;
  EXPECT_EQ(options.path, "");
  EXPECT_EQ(options.max_bytes, audit::Options().max_bytes);
  EXPECT_EQ(options.max_files, audit::Options().max_files);
}

TEST(AuditOptionsTest, AConfigurationFileSetsEveryOption) {
  const TempDir dir;
  const std::string path = dir.path() + "/kvorum.yml";
  std::ofstream(path) << "audit-log: /a\naudit-log-strict: true\naudit-log-max-bytes: 70000\n"
                         "audit-log-max-files: 0\naudit-log-exclude-prefixes: ['a,b', c]\n"
                         "audit-log-read-prefixes: [d]\n";
  const audit::Options options = ParseFlags({"kvorum", "--config-file", path}, {}).audit;
  EXPECT_EQ(options.path, "/a");
  EXPECT_TRUE(options.strict);
  EXPECT_EQ(options.max_bytes, 70000u);
  EXPECT_EQ(options.max_files, 0u);
  EXPECT_THAT(options.exclude_prefixes, ::testing::ElementsAre("a,b", "c"));
  EXPECT_THAT(options.read_prefixes, ::testing::ElementsAre("d"));
}

TEST(AuditOptionsTest, RejectsSettingsThatWouldLoseRecords) {
  EXPECT_TRUE(ParseFlags({"kvorum", "--audit-log=/a"}, {}).config);
  EXPECT_FALSE(ParseFlags({"kvorum", "--audit-log-strict"}, {}).config);
  for (const char* flag :
       {"--audit-log=udp://a", "--audit-log=/a/", "--log-outputs=/a", "--audit-log-max-bytes=100",
        "--audit-log-exclude-prefixes=/x/,", "--audit-log-exclude-prefixes=/x/ ,/y/",
        "--audit-log-read-prefixes=/x/, /y/"}) {
    EXPECT_FALSE(ParseFlags({"kvorum", "--audit-log=/a", flag}, {}).config) << flag;
  }
}

}  // namespace
}  // namespace kvorum::flags
