// Tests the ways in which people write kvorum's own settings.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>
#include <vector>

#include "base/strings.h"
#include "cmd/kvorum/flags/flags.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::flags {
namespace {

using ::testing::HasSubstr;

class OwnSettingsTest : public ::testing::Test {
 protected:
  // Returns the error, or else the quotas, the memory limit and the doubts. An exclamation mark
  // precedes a doubt that the status shows.
  static std::string Read(std::vector<std::string> args,
                          const std::vector<std::string>& environment = {}) {
    args.insert(args.begin(), "kvorum");
    const Outcome outcome = ParseFlags(args, environment);
    if (!outcome.config) {
      return "error: " + (outcome.err.empty()
                              ? std::get<std::string>(outcome.lines.back().fields[0].second)
                              : outcome.err);
    }
    std::string text;
    for (const prefix_quota::Quota& quota : outcome.prefix_quotas.exact) {
      StrAppend(&text, "[", quota.prefix, " ", quota.bytes, "]");
    }
    for (const prefix_quota::Quota& quota : outcome.prefix_quotas.each) {
      StrAppend(&text, "[each ", quota.prefix, " ", quota.bytes, "]");
    }
    if (outcome.config->memory_limit_bytes != 0)
      StrAppend(&text, outcome.config->memory_limit_bytes);
    for (const health::Doubt& doubt : outcome.doubts) {
      StrAppend(&text, doubt.ineffective ? "!" : "?", doubt.text);
    }
    return text;
  }
  std::string FileFlag(const std::string& yaml) {
    std::ofstream(dir_ / "kvorum.yml") << yaml;
    return "--config-file=" + dir_ / "kvorum.yml";
  }

  TempDir dir_;
};

TEST_F(OwnSettingsTest, DoubtsAQuotaForEachChildThatMissesItsAim) {
  EXPECT_THAT(Read({"--prefix-quota-each=registry/=40%"}), HasSubstr("begin with a slash"));
  EXPECT_THAT(Read({"--prefix-quota-each=/r/=10GB"}), HasSubstr("!--prefix-quota-each allows"));
  EXPECT_EQ(Read({"--prefix-quota-each=/r/=10GB", "--quota-backend-bytes=-1"}),
            "[each /r/ 10000000000]");
  EXPECT_THAT(Read({"--prefix-quota-each=/r/=1kB", "--prefix-quota=/r/pods=2kB"}),
              HasSubstr("only for \"/r/pods/\", with the final slash"));
  EXPECT_EQ(Read({"--prefix-quota-each=/r/=1kB", "--prefix-quota=/r/pods/=2kB,/r/=3kB"}),
            "[/r/ 3000][/r/pods/ 2000][each /r/ 1000]");
}

TEST_F(OwnSettingsTest, DoubtsACommentOrWhitespaceInAnySetting) {
  EXPECT_EQ(Read({}, {"ETCD_INITIAL_CLUSTER_TOKEN=prod  # note"}),
            "?--initial-cluster-token contains #, which may begin a comment. That text is part "
            "of the value.");
  EXPECT_THAT(Read({}, {"ETCD_DATA_DIR=/d#note"}), HasSubstr("?--data-dir contains #"));
  EXPECT_THAT(Read({}, {"ETCD_WAL_DIR=/w ;note"}), HasSubstr("?--wal-dir contains ;"));
  EXPECT_THAT(Read({}, {"ETCD_NAME=m1\u00a0"}), HasSubstr("rename the directory"));
  EXPECT_THAT(Read({"--prefix-quota=/a/=1GB,#/b/=2GB"}), HasSubstr("?--prefix-quota contains #"));
  EXPECT_EQ(Read({FileFlag("initial-cluster: >\n  default=http://localhost:2380\n")}), "");
  EXPECT_THAT(Read({}, {"ETCD_DATA_DIR=/d\nETCD_NAME=m1"}), HasSubstr("contains a line break"));
  EXPECT_EQ(Read({"--log-rotation-config-json={\n\"maxsize\": 1\n}\n"}), "");
  EXPECT_EQ(Read({"--feature-gates=InitialCorruptCheck=true,\nCompactHashCheck=true\n"}), "");
  EXPECT_THAT(Read({}, {"ETCD_HOST_WHITELIST=a,b\r"}), HasSubstr("?--host-whitelist contains a"));
  EXPECT_THAT(Read({FileFlag("data-dir: '/d '")}), HasSubstr("?--data-dir ends with whitespace"));
  EXPECT_THAT(Read({"--audit-log=/a.log", "--audit-log-read-prefixes=/secrets/\t#note"}),
              HasSubstr("!--audit-log-read-prefixes "));

  EXPECT_EQ(Read({"--data-dir=/my data/a;b", FileFlag("data-dir: /d  # note\r\n")}), "");
  EXPECT_EQ(Read({"--data-dir=/my data/a;b", "--discovery-password=p#ss"}), "");
  EXPECT_THAT(Read({"--discovery-password=secret # note"}),
              ::testing::AllOf(HasSubstr("contains #"), ::testing::Not(HasSubstr("secret"))));
}

TEST_F(OwnSettingsTest, AFlagAVariableOrAKeyOverridesTheDefaultOfAnImage) {
  const std::string image = "KVORUM_DEFAULT_AUTO_MAINTENANCE=true";
  const std::string off = "ETCD_AUTO_MAINTENANCE=false";
  const auto maintains = [](const std::string& flag, const std::vector<std::string>& environment) {
    return ParseFlags({"kvorum", flag}, environment).config.value().reclaims_space;
  };
  EXPECT_FALSE(maintains("--name=a", {}));
  EXPECT_TRUE(maintains("--name=a", {image}));
  EXPECT_TRUE(maintains("--auto-maintenance", {image}));
  EXPECT_TRUE(maintains(FileFlag("name: a"), {image}));
  EXPECT_FALSE(maintains("--auto-maintenance=false", {image}));
  EXPECT_FALSE(maintains("--name=a", {image, off}));
  EXPECT_FALSE(maintains(FileFlag("auto-maintenance: false"), {image}));

  EXPECT_EQ(Read({FileFlag("name: a")}, {image}), "");
  EXPECT_THAT(Read({FileFlag("name: a")}, {image, off}), HasSubstr("?--auto-maintenance and ETCD"));
  EXPECT_THAT(Read({}, {image + " # note"}), HasSubstr("for KVORUM_DEFAULT_AUTO_MAINTENANCE"));

  const std::string delay = "KVORUM_DEFAULT_DELAY_VERSION_UPGRADE=true";
  EXPECT_TRUE(ParseFlags({"kvorum"}, {delay}).delay_version_upgrade);
  EXPECT_FALSE(ParseFlags({"kvorum", "--expect-rollback=false"}, {delay}).delay_version_upgrade);
}

TEST_F(OwnSettingsTest, QuotasMayBeAListAMappingOrLines) {
  for (const char* value : {"/a/=1kB, /b/ = 2 KiB", "[/a/=1kB, /b/=2Ki]", "{/a/: 1000, /b/: 2KiB}",
                            "|\n  /a/=1kB\n  /b/=2KiB\n", "|-\r\n  /a/=1kB,\r\n  /b/=2KiB\r\n"}) {
    EXPECT_EQ(Read({FileFlag(StrCat("prefix-quota: ", value))}), "[/a/ 1000][/b/ 2048]") << value;
  }
}

TEST_F(OwnSettingsTest, ADoubtfulPrefixKeepsItsMeaningAndIsReported) {
  for (const std::string prefix :
       {"/a/=1MB /b/", "/a/=1MB;/b/", "/a/=1 MB; /b/", "/a/*", "\"/a/", "[/a/"}) {
    EXPECT_THAT(Read({"--prefix-quota=" + prefix + "=5"}),
                HasSubstr("[" + prefix + " 5]!--prefix"));
  }
  EXPECT_EQ(Read({"--prefix-quota=/env=prod/my app/=5"}), "[/env=prod/my app/ 5]");
  EXPECT_EQ(Read({"--prefix-quota={tenant}/=5"}), "[{tenant}/ 5]");
  EXPECT_EQ(Read({FileFlag("quota-backend-bytes: 1000\nprefix-quota-each: {/r/: 40%}")}),
            "[each /r/ 400]");
  EXPECT_THAT(Read({"--prefix-quota-each=/r/*/=40%"}), HasSubstr("!--prefix-quota-each has"));
  EXPECT_THAT(Read({"--prefix-quota-each=/r/=40% /s/=1%"}), HasSubstr("with commas"));
  EXPECT_THAT(Read({"--prefix-quota-each=/r/=40%", "--quota-backend-bytes=-1"}),
              HasSubstr("is unlimited"));
  for (const std::string list : {"/a/ /b/", "a;b", "/a/\n/b/", "[/a/]"}) {
    EXPECT_THAT(Read({"--audit-log=/a", "--audit-log-read-prefixes=" + list}),
                HasSubstr("!--audit"));
    EXPECT_THAT(Read({"--audit-log=/a", "--audit-log-exclude-prefixes=" + list}), HasSubstr("?--"));
  }
  EXPECT_THAT(Read({"--audit-log=/a", "--audit-log-read-prefixes=/a/b/",
                    "--audit-log-exclude-prefixes=/a/"}),
              HasSubstr("!--audit-log-read-prefixes has no effect"));
}

TEST_F(OwnSettingsTest, TheLastRepetitionCountsAndIsReported) {
  EXPECT_THAT(Read({"--prefix-quota=/a/=1", "--prefix-quota=/b/=2"}), HasSubstr("[/b/ 2]!--"));
  EXPECT_THAT(Read({"--prefix-quota=/a/=1", "--prefix-quota=/a/=2"}), HasSubstr("[/a/ 2]?--"));
  EXPECT_EQ(Read({"--prefix-quota=/a/=1", "--prefix-quota=/a/=1"}), "[/a/ 1]");
  EXPECT_THAT(Read({FileFlag("prefix-quota: /a/=1\nprefix-quota: /b/=2")}), HasSubstr("[/b/ 2]!"));
  EXPECT_EQ(Read({FileFlag("<<: {prefix-quota: /a/=1}\nprefix-quota: /b/=2")}), "[/b/ 2]");
}

TEST_F(OwnSettingsTest, SizesHaveUnitsUnlessTheyAreAmbiguous) {
  for (const char* size : {"0x20000000", "512MiB", "512Mi", "512 mib", "0.5GiB"}) {
    EXPECT_EQ(Read({}, {StrCat("ETCD_MEMORY_LIMIT_BYTES=", size)}), "536870912");
    EXPECT_EQ(Read({FileFlag(StrCat("memory-limit-bytes: ", size))}), "536870912");
  }
  EXPECT_THAT(Read({"--memory-limit-bytes=2G"}), HasSubstr("write GB for a power of 1000"));
  for (const char* size : {"1,5GB", "500.000", "GB", "-1GB", "50%", "99999999999TB"}) {
    EXPECT_THAT(Read({StrCat("--memory-limit-bytes=", size)}), HasSubstr("error: ")) << size;
  }
  EXPECT_THAT(Read({"--backup-retention=7d"}), HasSubstr("168h for 7 days"));
  EXPECT_THAT(Read({FileFlag("digest-check-time: 5")}), HasSubstr("nanoseconds"));
}

TEST_F(OwnSettingsTest, ADurationIsNoNumberOfRevisions) {
  const std::string mode = "--auto-compaction-mode=revision";
  const std::string retention = "--auto-compaction-retention=";
  EXPECT_THAT(Read({mode, retention + "1h"}), HasSubstr("!--auto-compaction-retention is the"));
  EXPECT_THAT(Read({mode, retention + "1us"}), HasSubstr("?--auto-compaction-retention is the"));
  for (const char* value : {"1000", "0", "0s", ""}) EXPECT_EQ(Read({mode, retention + value}), "");
  EXPECT_EQ(Read({retention + "1h"}), "");
}

TEST_F(OwnSettingsTest, ADestinationIsAFileOrAStream) {
  EXPECT_THAT(Read({"--audit-log=syslog://host"}), HasSubstr("error: --audit-log must be a path"));
  EXPECT_THAT(Read({"--audit-log=/dev/stdout", "--audit-log-strict"}), HasSubstr("be synced"));
  EXPECT_THAT(Read({"--audit-log=-", "--audit-log-max-files=1"}), HasSubstr("has no effect"));
  for (const std::string path :
       {"syslog", "true", "host:514", "~/a.log", "/a.log,/b.log", "/a\r"}) {
    EXPECT_THAT(Read({"--audit-log=" + path}), HasSubstr("?--audit-log writes to a local file"));
  }
  EXPECT_EQ(Read({"--audit-log=audit.log", "--backup-url=s3://b/p?endpoint=http://h"}), "");
  EXPECT_THAT(Read({"--backup-url=file:///a,s3://b"}), HasSubstr("!--backup-url"));
}

TEST_F(OwnSettingsTest, SettingsThatAreNeverReadAreReported) {
  EXPECT_THAT(Read({FileFlag("name: a"), "--audit-log=/a"}), HasSubstr("!--audit-log and"));
  EXPECT_THAT(Read({FileFlag("name: a")}, {"ETCD_BACKUP_URL=file:///a"}), HasSubstr("!--backup"));
  EXPECT_EQ(Read({FileFlag("audit-log: /a"), "--audit-log=/a"}), "");
  EXPECT_THAT(Read({}, {"KVORUM_AUDIT_LOG=/a"}), HasSubstr("its variable is ETCD_AUDIT_LOG"));
}

}  // namespace
}  // namespace kvorum::flags
