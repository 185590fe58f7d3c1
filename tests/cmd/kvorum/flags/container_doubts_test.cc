#include "cmd/kvorum/flags/container_doubts.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <string>
#include <vector>

#include "base/strings.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::flags {
namespace {

constexpr char kPodMounts[] =
    "901 800 0:99 / / rw,relatime - overlay overlay rw,lowerdir=/l,upperdir=/u,workdir=/w\n"
    "902 901 0:101 / /proc rw,nosuid - proc proc rw\n"
    "903 901 8:1 /var/lib/etcd /pod/data rw,relatime shared:1 - ext4 /dev/sda1 rw\n"
    "904 901 8:1 /srv/backup /pod/my\\040backup rw,relatime - ext4 /dev/sda1 rw\n"
    "905 901 8:1 /srv/audit.log /pod/audit.log rw,relatime - ext4 /dev/sda1 rw\n";

// Returns the flags that the status reports.
std::string LostWithContainer(std::vector<std::string> args, const char* mounts = kPodMounts) {
  args.insert(args.begin(), {"kvorum", "--data-dir=/pod/data"});
  Outcome outcome = ParseFlags(args, {});
  if (!outcome.config) return "invalid flags";
  outcome.doubts.clear();
  DoubtContainerFiles(mounts, &outcome);
  std::string flags;
  for (const health::Doubt& doubt : outcome.doubts) {
    if (doubt.ineffective) StrAppend(&flags, "--", doubt.flag);
  }
  return flags;
}

TEST(ContainerDoubtsTest, ADestinationWithoutAVolumeIsReported) {
  EXPECT_EQ(LostWithContainer({"--audit-log=/pod/log/audit", "--backup-url=file:///pod/backup/"}),
            "--audit-log--backup-url");
  EXPECT_EQ(LostWithContainer({"--audit-log=/pod/data2/audit"}), "--audit-log");
}

TEST(ContainerDoubtsTest, VolumesStreamsAndBucketsAreNot) {
  for (const char* flag :
       {"--name=a", "--audit-log=/pod/audit.log", "--audit-log=/pod/./x/..//data/log/audit",
        "--audit-log=/dev/stdout", "--audit-log=-", "--backup-url=file:///pod/my%20backup/a",
        "--backup-url=s3://bucket/prefix"}) {
    EXPECT_EQ(LostWithContainer({flag}), "") << flag;
  }
}

TEST(ContainerDoubtsTest, NothingIsReportedOnAHostOrIfTheDataIsTemporaryToo) {
  EXPECT_EQ(LostWithContainer({"--audit-log=/pod/audit"}, /*mounts=*/""), "");
  EXPECT_EQ(LostWithContainer({"--audit-log=/pod/audit", "--data-dir=/pod/other"}), "");
}

TEST(ContainerDoubtsTest, APidNamespaceAloneIsNoContainer) {
  const std::string host =
      "32 2 8:1 / / rw - ext4 /dev/sda1 rw\n"
      "33 32 8:17 / /var/lib/etcd rw - ext4 /dev/sdb1 rw\n";
  const std::string hosts_file =
      "34 32 8:1 /containers/1/hosts /etc/hosts rw - ext4 /dev/sda1 rw\n";
  EXPECT_FALSE(IsContainerMain({.pid = 1, .mountinfo = host}));
  EXPECT_TRUE(IsContainerMain({.pid = 1, .mountinfo = host + hosts_file}));
  // This is a service in a system container, whose file system persists.
  EXPECT_FALSE(IsContainerMain({.pid = 7, .parent_pid = 1, .mountinfo = host + hosts_file}));
}

TEST(ContainerDoubtsTest, OnOverlayfsTheMainProcessMayHaveAnInitProcess) {
  EXPECT_TRUE(IsContainerMain({.pid = 1, .overlay_root = true}));
  EXPECT_TRUE(IsContainerMain({.pid = 7, .parent_pid = 1, .overlay_root = true}));
  EXPECT_FALSE(IsContainerMain({.pid = 8, .parent_pid = 7, .overlay_root = true}));
}

TEST(ContainerDoubtsTest, SymbolicLinksAreFollowed) {
  const TempDir dir;
  std::filesystem::create_symlink("/pod/data", dir / "volume");
  std::filesystem::create_symlink("volume/log", dir / "relative");
  std::filesystem::create_symlink("/pod/log", dir / "none");
  std::filesystem::create_symlink("loop", dir / "loop");
  EXPECT_EQ(LostWithContainer({"--audit-log=" + dir / "relative/audit"}), "");
  EXPECT_EQ(LostWithContainer({"--audit-log=" + dir / "none/audit"}), "--audit-log");
  EXPECT_EQ(LostWithContainer({"--audit-log=" + dir / "loop/audit"}), "");
}

}  // namespace
}  // namespace kvorum::flags
