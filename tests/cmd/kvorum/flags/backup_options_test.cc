#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdio>
#include <fstream>
#include <string>
#include <vector>

#include "cmd/kvorum/flags/flags.h"

namespace kvorum::flags {
namespace {

using Mode = backup::Options::Bootstrap::Mode;
using ::testing::HasSubstr;

constexpr char kUrl[] = "--backup-url=file:///backup";

Outcome ParseBackupFlags(std::vector<std::string> args,
                         const std::vector<std::string>& variables = {}) {
  args.insert(args.begin(), "kvorum");
  return ParseFlags(args, variables);
}

Outcome ParseBackupFile(const std::string& yaml) {
  const std::string path = ::testing::TempDir() + "/backup-" + std::to_string(getpid()) + ".yml";
  std::ofstream(path) << yaml;
  Outcome outcome = ParseBackupFlags({"--config-file", path});
  std::remove(path.c_str());
  return outcome;
}

std::string LoggedText(const Outcome& outcome) {
  std::string text = outcome.err;
  for (const auto* const lines : {&outcome.early_lines, &outcome.lines}) {
    for (const LogLine& line : *lines) {
      for (const auto& [key, value] : line.fields) text += ::testing::PrintToString(value);
    }
  }
  return text;
}

TEST(BackupOptionsTest, TheDefaultsAreThoseOfTheSchedule) {
  EXPECT_EQ(ParseBackupFlags({}).backup.url, "");
  const backup::Options options = ParseBackupFlags({kUrl}).backup;
  EXPECT_EQ(options.url, "file:///backup");
  EXPECT_EQ(options.schedule.retention, backup::Schedule().retention);
  EXPECT_EQ(options.schedule.base_interval, backup::Schedule().base_interval);
  EXPECT_EQ(options.bootstrap.mode, Mode::kRefuse);
}

TEST(BackupOptionsTest, RetiredKeysAreAListOfIds) {
  EXPECT_TRUE(ParseBackupFlags({kUrl}).backup.retired_keys.empty());
  EXPECT_EQ(ParseBackupFlags({kUrl, "--backup-retired-keys=0123456789abcdef,ffffffffffffffff"})
                .backup.retired_keys,
            (std::vector<std::string>{"0123456789abcdef", "ffffffffffffffff"}));
}

TEST(BackupOptionsTest, RetiredKeysMayBeAYamlListOrLines) {
  for (const std::string ids :
       {"[0000000000000123, ffffffffffffffff]", "0000000000000123, ffffffffffffffff",
        "|\n  0000000000000123\n  ffffffffffffffff\n"}) {
    EXPECT_EQ(
        ParseBackupFile("backup-url: s3://b/p\nbackup-retired-keys: " + ids).backup.retired_keys,
        (std::vector<std::string>{"0000000000000123", "ffffffffffffffff"}))
        << ids;
  }
}

TEST(BackupOptionsTest, FlagsVariablesAndKeysAreEquivalent) {
  const std::vector<Outcome> outcomes = {
      ParseBackupFlags({"--auto-join", "--backup-url=s3://b/p", "--backup-key-file=/k",
                        "--backup-retention=0", "--backup-base-interval=90m",
                        "--backup-bootstrap=restore", "--backup-restore-timeline=latest",
                        "--backup-restore-revision=7", "--backup-restore-bump-revision=1000"}),
      ParseBackupFlags(
          {"--auto-join"},
          {"ETCD_BACKUP_URL=s3://b/p", "ETCD_BACKUP_KEY_FILE=/k", "ETCD_BACKUP_RETENTION=0",
           "ETCD_BACKUP_BASE_INTERVAL=90m", "ETCD_BACKUP_BOOTSTRAP=restore",
           "ETCD_BACKUP_RESTORE_TIMELINE=latest", "ETCD_BACKUP_RESTORE_REVISION=7",
           "ETCD_BACKUP_RESTORE_BUMP_REVISION=1000"}),
      ParseBackupFile("auto-join: true\nbackup-url: s3://b/p\nbackup-key-file: /k\n"
                      "backup-retention: 0\nbackup-base-interval: 90m\nbackup-bootstrap: restore\n"
                      "backup-restore-timeline: latest\nbackup-restore-revision: 7\n"
                      "backup-restore-bump-revision: 1000\n")};
  for (const Outcome& outcome : outcomes) {
    ASSERT_TRUE(outcome.config) << LoggedText(outcome);
    const backup::Options& options = outcome.backup;
    EXPECT_EQ(options.url, "s3://b/p");
    EXPECT_EQ(options.key_file, "/k");
    EXPECT_EQ(options.schedule.retention, Duration::zero());
    EXPECT_EQ(options.schedule.base_interval, std::chrono::minutes(90));
    EXPECT_EQ(options.bootstrap.mode, Mode::kRestore);
    EXPECT_EQ(options.bootstrap.timeline, "latest");
    EXPECT_EQ(options.bootstrap.revision, 7);
    EXPECT_EQ(options.bootstrap.bump_revision, 1000);
  }
}

TEST(BackupOptionsTest, ARestoreBumpsByDefaultAndZeroIsAlwaysAccepted) {
  const std::string restore = "--backup-bootstrap=restore";
  const std::string zero = "--backup-restore-bump-revision=0";
  EXPECT_EQ(ParseBackupFlags({kUrl, "--auto-join", restore}).backup.bootstrap.bump_revision,
            1'000'000'000);
  for (const Outcome& outcome : {ParseBackupFlags({zero}), ParseBackupFlags({kUrl, zero}),
                                 ParseBackupFlags({kUrl, "--auto-join", restore, zero})}) {
    ASSERT_TRUE(outcome.config) << LoggedText(outcome);
    EXPECT_EQ(outcome.backup.bootstrap.bump_revision, 0);
  }
  EXPECT_FALSE(ParseBackupFlags({"--backup-restore-bump-revision=5"}).config);
  EXPECT_FALSE(ParseBackupFlags({kUrl, "--backup-restore-bump-revision=5"}).config);
}

TEST(BackupOptionsTest, InvalidCombinationsAreRejected) {
  const std::string restore = "--backup-bootstrap=restore";
  const std::vector<std::pair<Outcome, std::string>> cases = {
      {ParseBackupFlags({"--backup-key-file=/k"}), "--backup-key-file requires --backup-url"},
      {ParseBackupFlags({"--backup-retention=1h"}), "--backup-retention requires --backup-url"},
      {ParseBackupFlags({"--auto-join", restore}), "--backup-bootstrap requires --backup-url"},
      {ParseBackupFlags({kUrl, restore}), "requires --auto-join"},
      {ParseBackupFlags({kUrl, "--backup-bootstrap=empty"}), "requires --auto-join"},
      {ParseBackupFlags({kUrl, "--backup-restore-revision=5"}),
       "requires --backup-bootstrap=restore"},
      {ParseBackupFlags({kUrl, "--auto-join", restore, "--backup-restore-bump-revision=-1"}),
       ">=0"},
      {ParseBackupFlags({kUrl, "--backup-retention=-1h"}), "--backup-retention must be 0, or"},
      {ParseBackupFlags({kUrl, "--backup-retired-keys=all"}), "must be key IDs of 16 hex digits"},
      {ParseBackupFlags({kUrl, "--backup-base-interval=0"}), "--backup-base-interval must be"},
      {ParseBackupFile("backup-url: file:///b\nbackup-retention: 7\n"), "(set to 7ns)"},
      {ParseBackupFile("backup-url: file:///b\nbackup-bootstrap: always\n"), "always"}};
  for (const auto& [outcome, error] : cases) {
    EXPECT_FALSE(outcome.config) << error;
    EXPECT_THAT(LoggedText(outcome), HasSubstr(error));
  }
}

TEST(BackupOptionsTest, CredentialsInTheUrlAreNotLogged) {
  for (const std::string url : {"s3://id:se/cret@bucket/p", "s3://bucket/p?key=se/cret"}) {
    for (const Outcome& outcome :
         {ParseBackupFlags({"--backup-url=" + url}), ParseBackupFlags({"--backup-url", url}),
          ParseBackupFlags({}, {"ETCD_BACKUP_URL=" + url})}) {
      EXPECT_THAT(LoggedText(outcome), HasSubstr("bucket/p"));
      EXPECT_THAT(LoggedText(outcome), ::testing::Not(HasSubstr("cret")));
    }
  }
}

TEST(BackupOptionsTest, AnAtSignAfterAQuestionMarkRevealsNoSecret) {
  for (const std::string url : {"s3://b/p?user=a@b&key=secret", "s3://id:secret?secret@b/p"}) {
    const std::string logged = LoggedText(ParseBackupFlags({"--backup-url=" + url}));
    EXPECT_THAT(logged, HasSubstr("s3://***"));
    EXPECT_THAT(logged, ::testing::Not(HasSubstr("secret")));
  }
}

}  // namespace
}  // namespace kvorum::flags
