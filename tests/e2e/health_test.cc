// Compares the health that members report with what their clients see, on real file systems that
// are frozen or exhausted. docs/health.md has the definition.

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/file.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <list>
#include <optional>

#include <nlohmann/json.hpp>

#include "tests/e2e/cluster.h"
#include "tests/e2e/frozen_disk.h"
#include "tests/e2e/small_disk.h"

namespace kvorum::e2e::health {
namespace {

using ::testing::HasSubstr;

class HealthTest : public ::testing::Test {
 protected:
  // Mounts a new ext4 file system under the test's directory. Returns false if that is not allowed.
  bool Mount(const std::string& name, std::vector<std::string> mkfs_args = {}) {
    const SmallDisk::Image image{
        .type = "ext4", .bytes = uint64_t{2} << 30, .mkfs_args = std::move(mkfs_args)};
    return disks_.emplace_back(Path(name), image).mounted();
  }
  // Mounts the data directories of `members` members.
  bool MountData(size_t members) {
    for (size_t i = 0; i < members; ++i) {
      if (!Mount(Cluster::name(i))) return false;
    }
    return true;
  }
  std::string Path(const std::string& name) const { return dir_.path() + "/" + name; }
  void Start(Cluster::Options options) {
    options.dir = dir_.path();
    cluster_.emplace(std::move(options));
    cluster_->Start();
    ASSERT_TRUE(Eventually([this] { return Put(0); }));
  }
  void Freeze(const std::string& name) { frozen_.emplace_back(Path(name)); }

  static bool Eventually(const std::function<bool()>& holds) {
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(45);
    while (!holds()) {
      if (std::chrono::steady_clock::now() > end) return false;
    }
    return true;
  }
  bool Put(size_t i) { return cluster_->Etcdctl(i, {"put", "a", "1"}).exit_code == 0; }
  // Returns the body, followed by the status code.
  std::string Get(size_t i, const std::string& path) {
    return RunCommand({"curl", "-s", "-m", "20", "-w", "%{http_code}",
                       "http://" + cluster_->endpoint(i) + path})
        .out;
  }
  bool Passes(size_t i, const std::string& path) { return Get(i, path).ends_with("200"); }
  bool Fails(size_t i, const std::string& path) { return Get(i, path).ends_with("503"); }
  bool Exports(size_t i, const std::string& condition) {
    return Get(i, "/metrics").find("kvorum_health_condition{condition=\"" + condition + "\"} 1") !=
           std::string::npos;
  }
  std::string IdOf(size_t i) {
    const std::string metrics = Get(i, "/metrics");
    const std::string label = "etcd_server_id{server_id=\"";
    const size_t at = metrics.find(label) + label.size();
    return metrics.substr(at, metrics.find('"', at) - at);
  }
  // Returns the health and the codes of the findings, such as "warning: disk-low".
  std::string Status() {
    const char* const program = std::getenv("KVORUMCTL_BIN");
    const auto report = nlohmann::json::parse(
        RunCommand({program != nullptr ? program : KVORUMCTL_PROGRAM, "status", "-w", "json",
                    "--endpoints=" + cluster_->endpoints()})
            .out,
        nullptr, /*allow_exceptions=*/false);
    if (!report.is_object()) return "no report";
    std::string text = report.at("health").get<std::string>() + ":";
    for (const auto& finding : report.at("findings")) {
      text += " " + finding.at("code").get<std::string>();
    }
    return text;
  }
  void AwaitStatus(const std::string& expected) {
    std::string status;
    Eventually([&] { return (status = Status()) == expected; });
    EXPECT_EQ(status, expected);
  }
  void ExpectUnreadyButAlive(size_t i) {
    ASSERT_TRUE(Eventually([&] { return Fails(i, "/readyz"); })) << i;
    EXPECT_TRUE(Fails(i, "/health")) << i;
    EXPECT_TRUE(Passes(i, "/livez")) << i;
    EXPECT_TRUE(Passes(i, "/health?serializable=true")) << i;
  }
  void ThawAndExpectRecovery() {
    frozen_.clear();
    for (size_t i = 0; i < cluster_->size(); ++i) {
      EXPECT_TRUE(Eventually([&] { return Passes(i, "/readyz") && Put(i); })) << i;
    }
    AwaitStatus("healthy:");
  }

  ScratchDir dir_;
  std::list<SmallDisk> disks_;
  std::optional<Cluster> cluster_;
  std::list<FrozenDisk> frozen_;  // Thawed first, because a blocked process cannot be killed.
};

constexpr char kCannotMount[] = "may not mount a loop device here: run it as root";

TEST_F(HealthTest, FrozenSingleMemberIsUnreadyBeforeAnyWrite) {
  if (!MountData(1)) GTEST_SKIP() << kCannotMount;
  Start({.members = 1});
  const uint64_t revision =
      ReadMetric(cluster_->endpoint(0), "etcd_debugging_mvcc_current_revision");
  Freeze("m0");
  ASSERT_NO_FATAL_FAILURE(ExpectUnreadyButAlive(0));
  EXPECT_TRUE(Exports(0, "disk_stalled"));
  EXPECT_EQ(ReadMetric(cluster_->endpoint(0), "etcd_debugging_mvcc_current_revision"), revision);
  EXPECT_FALSE(Put(0));
  EXPECT_EQ(Status(), "critical: disk-stalled no-quorum");
  ThawAndExpectRecovery();
}

TEST_F(HealthTest, TheFirstStatusShowsAFreezeThatAnIdleMemberHasNotNoticed) {
  if (!MountData(1)) GTEST_SKIP() << kCannotMount;
  Start({.members = 1});
  const auto reports_stall = [this](int seconds) {
    return cluster_->member(0).WaitForOutput("the disk has stalled", std::chrono::seconds(seconds));
  };
  ASSERT_FALSE(reports_stall(5));  // The last writes complete meanwhile.
  Freeze("m0");
  EXPECT_FALSE(reports_stall(8));
  EXPECT_EQ(Status(), "critical: disk-stalled no-quorum");
  ThawAndExpectRecovery();
}

TEST_F(HealthTest, FrozenFollowersMakeTheLeaderUnreadyToo) {
  if (!MountData(3)) GTEST_SKIP() << kCannotMount;
  Start({});
  const size_t leader = cluster_->WaitForLeader();
  Freeze(Cluster::name((leader + 1) % 3));
  AwaitStatus("critical: disk-stalled quorum-at-risk");
  EXPECT_TRUE(Eventually([&] { return Passes(leader, "/readyz") && Put(leader); }));
  Freeze(Cluster::name((leader + 2) % 3));
  EXPECT_FALSE(Put(leader));
  for (size_t i = 0; i < 3; ++i) ASSERT_NO_FATAL_FAILURE(ExpectUnreadyButAlive(i));
  AwaitStatus("critical: disk-stalled disk-stalled no-quorum");
  Freeze(Cluster::name(leader));
  AwaitStatus("critical: disk-stalled disk-stalled disk-stalled no-quorum");
  ThawAndExpectRecovery();
}

TEST_F(HealthTest, AFrozenFollowerKeepsServingWithinItsGap) {
  if (!MountData(3)) GTEST_SKIP() << kCannotMount;
  Start({});
  const size_t follower = (cluster_->WaitForLeader() + 1) % 3;
  const auto synced = [&] {
    return Get(follower, "/metrics").find("kvorum_applied_unsynced_entries 0\n") !=
           std::string::npos;
  };
  ASSERT_TRUE(Eventually([&] { return Put(follower); }));
  Freeze(Cluster::name(follower));
  EXPECT_TRUE(Eventually([&] { return Put(follower); }));
  EXPECT_FALSE(synced());
  ThawAndExpectRecovery();
  EXPECT_TRUE(Eventually(synced));
}

TEST_F(HealthTest, AFrozenFollowerThatCannotApplyRefusesReads) {
  if (!MountData(3)) GTEST_SKIP() << kCannotMount;
  Start({.extra_args = {"--apply-after-local-sync"}});
  const size_t leader = cluster_->WaitForLeader();
  const size_t follower = (leader + 1) % 3;
  ASSERT_TRUE(Eventually([&] { return Put(follower); }));
  Freeze(Cluster::name(follower));
  ASSERT_TRUE(Eventually([&] { return Put(leader); }));
  EXPECT_TRUE(Eventually([&] {
    return Get(follower, "/readyz/linearizable_read").find("disk has stalled") != std::string::npos;
  }));
  ThawAndExpectRecovery();
}

TEST_F(HealthTest, LeaderWithOneFrozenVolumeTransfersLeadership) {
  if (!MountData(3) || !Mount("wal0") || !Mount("wal1") || !Mount("wal2")) {
    GTEST_SKIP() << kCannotMount;
  }
  Start({.member_args = [this](size_t i) {
    return std::vector<std::string>{"--wal-dir=" + Path("wal" + std::to_string(i) + "/wal")};
  }});
  for (const std::string part : {"data", "wal"}) {
    const size_t leader = cluster_->WaitForLeader();
    Freeze((part == "data" ? "m" : "wal") + std::to_string(leader));
    ASSERT_NO_FATAL_FAILURE(ExpectUnreadyButAlive(leader));
    EXPECT_THAT(Get(leader, "/readyz"), HasSubstr("disk_stalled failed: affects " + part + "\n"));
    EXPECT_TRUE(Eventually([&] { return Put((leader + 1) % 3); }));  // An idle leader stays.
    const size_t next = cluster_->WaitForLeader(leader);
    EXPECT_TRUE(Eventually([&] { return Put(next); }));
    ThawAndExpectRecovery();
  }
}

TEST_F(HealthTest, LeaderThatStallsOnTheCommitIndexOfARemovalIsReplaced) {
  const auto lock_file = [this](size_t i) { return Path("lock" + std::to_string(i)); };
  Start({.members = 4, .extra_args = {"--strict-reconfig-check=false"}, .env = [&](size_t i) {
           return std::vector<std::string>{std::string("LD_PRELOAD=") + STALLED_DISK_LIBRARY,
                                           "STALLED_DISK_FILE=" + lock_file(i)};
         }});
  // Blocks the member's WAL syncs until the result is closed.
  const auto stall = [&](size_t i) {
    const int file = open(lock_file(i).c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    EXPECT_EQ(flock(file, LOCK_EX), 0);
    return file;
  };
  const size_t leader = cluster_->WaitForLeader();
  const size_t survivor = (leader + 1) % 4;
  const size_t removed = (leader + 3) % 4;
  const auto syncs = [&] {
    return ReadMetric(cluster_->endpoint(leader), "etcd_disk_wal_fsync_duration_seconds_count");
  };
  const std::string id = IdOf(removed);
  ASSERT_TRUE(Put(leader));
  const uint64_t before = syncs();

  // The entry cannot commit until the leader has synced it and its disk has stalled.
  const int followers[] = {stall(survivor), stall((leader + 2) % 4)};
  const Process removal(
      {"etcdctl", "--endpoints=" + cluster_->endpoint(leader), "member", "remove", id},
      {"ETCDCTL_API=3"});
  EXPECT_TRUE(Eventually([&] { return syncs() > before; }));
  const int leader_disk = stall(leader);
  for (const int file : followers) close(file);
  EXPECT_TRUE(cluster_->member(survivor).WaitForOutput("removed member"));
  cluster_->member(removed).Signal(SIGKILL);
  EXPECT_TRUE(Eventually([&] { return Put(survivor); }));
  close(leader_disk);
}

TEST_F(HealthTest, ASuspendedMemberDoesNotBlameItsDisk) {
  if (!MountData(1)) GTEST_SKIP() << kCannotMount;
  Start({.members = 1});
  Freeze("m0");
  cluster_->Etcdctl(0, {"put", "--command-timeout=500ms", "a", "blocked"});
  cluster_->member(0).Signal(SIGSTOP);
  EXPECT_FALSE(cluster_->member(0).WaitForOutput("the disk has stalled", std::chrono::seconds(10)));
  frozen_.clear();
  cluster_->member(0).Signal(SIGCONT);
  ThawAndExpectRecovery();
  EXPECT_THAT(cluster_->member(0).output(), ::testing::Not(HasSubstr("the disk has stalled")));
}

TEST_F(HealthTest, ExhaustedInodesAreNamed) {
  if (!Mount("m0", {"-N", "2048"})) GTEST_SKIP() << kCannotMount;
  Start({.members = 1});
  const std::string other = Path("m0/other");
  std::filesystem::create_directory(other);
  for (int i = 0; std::ofstream(other + "/" + std::to_string(i)).good(); ++i) {
  }
  AwaitStatus("critical: inodes-exhausted");
  EXPECT_TRUE(cluster_->member(0).WaitForOutput("run out of inodes"));
  EXPECT_THAT(Get(0, "/metrics"), HasSubstr("kvorum_disk_free_inodes{part=\"data\"} 0\n"));
  std::filesystem::remove_all(other);
  ThawAndExpectRecovery();
}

TEST_F(HealthTest, AStalledOrFullAuditDiskIsReportedButFailsNoProbe) {
  if (!Mount("audit", {"-m", "0"})) GTEST_SKIP() << kCannotMount;
  for (const bool strict : {false, true}) {
    Start({.members = 1,
           .extra_args = {"--audit-log=" + Path("audit/log"),
                          strict ? "--audit-log-strict=true" : "--audit-log-strict=false"}});
    const std::string failing = strict ? "critical: audit-failing" : "warning: audit-failing";
    Freeze("audit");
    AwaitStatus(failing);
    if (HasFailure()) return;
    EXPECT_TRUE(Eventually([this] { return Exports(0, "audit_failing"); }));
    EXPECT_TRUE(cluster_->member(0).WaitForOutput("the audit log cannot be written"));
    EXPECT_EQ(Put(0), !strict);
    EXPECT_TRUE(Passes(0, "/readyz") && Passes(0, "/health"));
    ThawAndExpectRecovery();

    disks_.back().Fill();
    AwaitStatus(failing);
    EXPECT_TRUE(Passes(0, "/readyz") && Passes(0, "/health"));
    disks_.back().Clear();
    AwaitStatus("healthy:");
    cluster_.reset();
    std::filesystem::remove_all(Path("m0"));
  }
}

TEST_F(HealthTest, TwoVotersNeedAttentionButAreReady) {
  Start({.members = 2});
  AwaitStatus("warning: even-voters");
  EXPECT_EQ(ReadMetric(cluster_->endpoint(0), "kvorum_cluster_voters"), 2u);
  EXPECT_TRUE(Passes(0, "/readyz"));
}

TEST_F(HealthTest, ARestartBlamesNoLinkButAOneWayLinkIsReported) {
  Start({});
  const size_t i = (cluster_->WaitForLeader() + 1) % 3;
  const size_t other = (i + 1) % 3;
  const std::string id = IdOf(i);
  const auto stop = [&] {
    cluster_->member(i).Signal(SIGTERM);
    cluster_->member(i).Wait();
  };

  stop();
  ASSERT_TRUE(Eventually([&] {
    return Get(other, "/metrics").find("kvorum_peer_unreachable{server_id=\"" + id + "\"} 1") !=
           std::string::npos;
  }));
  AwaitStatus("warning: member-unreachable quorum-at-risk");
  cluster_->StartMember(i, "existing");
  EXPECT_TRUE(Eventually([&] {
    const std::string status = Status();
    EXPECT_THAT(status, ::testing::Not(HasSubstr("link-down")));
    return status == "healthy:";
  }));

  // The others then dial a port on which nothing listens, while this member still reaches them.
  const std::string unused = "--peer-urls=http://127.0.0.1:" + std::to_string(FreePort());
  ASSERT_EQ(cluster_->Etcdctl(other, {"member", "update", id, unused}).exit_code, 0);
  stop();
  cluster_->StartMember(i, "existing");
  AwaitStatus("warning: peer-url-outdated link-down link-down");
  EXPECT_TRUE(Passes(other, "/readyz"));
}

}  // namespace
}  // namespace kvorum::e2e::health
