// Tests the logger setup that the logging flags produce, and their errors. The expected messages
// are those of etcd 3.7.

#include "cmd/kvorum/flags/log_flags.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cmd/kvorum/flags/flags.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::flags {
namespace {

using ::testing::ElementsAre;
using ::testing::StartsWith;

constexpr char kRotate[] = "--enable-log-rotation";
constexpr char kOneFileOnly[] =
    "--log-outputs requires a single file path when --log-rotate-config-json is defined";

log::Setup SetupOf(std::vector<std::string> args) {
  args.insert(args.begin(), "kvorum");
  const Outcome outcome = ParseFlags(args, {});
  EXPECT_TRUE(outcome.config.has_value());
  return outcome.log.value_or(log::Setup());
}

// Returns the error logged with "failed to verify flags", or "" if the flags are accepted.
std::string LogRefusal(std::vector<std::string> args) {
  args.insert(args.begin(), "kvorum");
  const Outcome outcome = ParseFlags(args, {});
  for (const LogLine& line : outcome.lines) {
    if (line.message == "failed to verify flags")
      return std::get<std::string>(line.fields[0].second);
  }
  return "";
}

std::string RotationError(const std::string& json) {
  return std::string(ParseRotation(json).status().message());
}

TEST(LogFlagsTest, TheFormatIsJsonUnlessItIsConsole) {
  EXPECT_EQ(SetupOf({}).format, log::LineFormat::kJson);
  EXPECT_EQ(SetupOf({"--log-format="}).format, log::LineFormat::kJson);
  EXPECT_EQ(SetupOf({"--log-format=console"}).format, log::LineFormat::kConsole);
}

TEST(LogFlagsTest, OutputsMayBeSeveral) {
  EXPECT_THAT(SetupOf({"--log-outputs="}).outputs, ElementsAre("stderr"));
  EXPECT_THAT(SetupOf({"--log-outputs=stderr,/a,stdout,/a"}).outputs,
              ElementsAre("/a", "stderr", "stdout"));
  EXPECT_THAT(SetupOf({"--log-outputs=stderr,/dev/null"}).outputs, ElementsAre("/dev/null"));
  EXPECT_THAT(SetupOf({"--log-outputs=systemd/journal"}).outputs, ElementsAre("systemd/journal"));
}

TEST(LogFlagsTest, JournalExcludesOtherOutputs) {
  EXPECT_EQ(LogRefusal({"--log-outputs=systemd/journal,stderr"}),
            "running with systemd/journal but other '--log-outputs' values ([\"stderr\" "
            "\"systemd/journal\"]) are configured with 'default'; override 'default' value with "
            "something else");
  EXPECT_EQ(LogRefusal({"--log-outputs=systemd/journal,default"}),
            "multi logoutput for \"default\" is not supported yet");
}

TEST(LogFlagsTest, OneFileIsRotated) {
  EXPECT_FALSE(SetupOf({"--log-outputs=/a"}).rotation.has_value());
  EXPECT_TRUE(SetupOf({kRotate, "--log-outputs=/a"}).rotation.has_value());
  EXPECT_EQ(LogRefusal({kRotate, "--log-outputs=/a,stderr"}), "");
  EXPECT_EQ(LogRefusal({kRotate, "--log-outputs=stdout,stderr"}), "") << "nor does etcd mind";
  EXPECT_EQ(LogRefusal({kRotate}), kOneFileOnly);
  EXPECT_EQ(LogRefusal({kRotate, "--log-outputs=stderr"}), kOneFileOnly);
  EXPECT_EQ(LogRefusal({kRotate, "--log-outputs=/a,/b"}), kOneFileOnly);
}

TEST(LogFlagsTest, RotationWithoutSettingsHasEtcdsDefaults) {
  const log::Rotation rotation = *SetupOf({kRotate, "--log-outputs=/a"}).rotation;
  EXPECT_EQ(rotation.file_bytes_max, 100 << 20);
  EXPECT_EQ(rotation.age_days_max, 0);
  EXPECT_EQ(rotation.backups_max, 0);
  EXPECT_FALSE(rotation.local_time);
  EXPECT_FALSE(rotation.compress);
  EXPECT_EQ(ParseRotation(R"({"maxsize": 0})")->file_bytes_max, 100 << 20);
  EXPECT_EQ(ParseRotation("null")->file_bytes_max, 100 << 20);
}

TEST(LogFlagsTest, UsesTheConfiguredRotation) {
  const StatusOr<log::Rotation> rotation = ParseRotation(
      R"({"MaxSize": 5, "maxage": 6, "maxbackups": 7, "localtime": true, "compress": true,)"
      R"( "filename": "/ignored", "other": [], "more": null})");
  ASSERT_OK(rotation);
  EXPECT_EQ(rotation->file_bytes_max, 5 << 20);
  EXPECT_EQ(rotation->age_days_max, 6);
  EXPECT_EQ(rotation->backups_max, 7);
  EXPECT_TRUE(rotation->local_time);
  EXPECT_TRUE(rotation->compress);
}

TEST(LogFlagsTest, BadRotationSettings) {
  EXPECT_EQ(RotationError(R"({"maxsize": true})"),
            "invalid log rotation config: maxsize must be an integer, got true");
  EXPECT_EQ(RotationError(R"({"compress": "yes"})"),
            "invalid log rotation config: compress must be true or false, got \"yes\"");
  EXPECT_EQ(RotationError(R"({"maxage": 1.5})"),
            "invalid log rotation config: maxage must be an integer, got 1.5");
  EXPECT_EQ(RotationError(R"({"maxsize": -1})"),
            "invalid log rotation config: maxsize must not be negative");
  EXPECT_EQ(RotationError(R"({"maxsize": 1e999})"),
            "invalid log rotation config: json: a number is out of range");
  EXPECT_EQ(RotationError("[]"),
            "invalid log rotation config: the value must be a JSON object, got an array");
  for (const char* cut : {R"({"maxsize": true)", "", "{"}) {
    EXPECT_EQ(RotationError(cut),
              "improperly formatted log rotation config: unexpected end of JSON input");
  }
  EXPECT_THAT(RotationError("{maxsize: 1}"),
              StartsWith("improperly formatted log rotation config: invalid character 'm'"));
  EXPECT_EQ(LogRefusal({kRotate, "--log-outputs=/a", "--log-rotation-config-json={"}),
            "improperly formatted log rotation config: unexpected end of JSON input");
}

}  // namespace
}  // namespace kvorum::flags
