// A follower that receives a bbolt file has disk space for two copies of the database, but not
// three. It is killed repeatedly and must still converge with the other members. A follower without
// space even for the snapshot file must stay up, and receive the snapshot again once space is free.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <functional>
#include <iostream>
#include <memory>
#include <thread>

#include "tests/e2e/client.h"
#include "tests/e2e/cluster.h"
#include "tests/e2e/crash/crash_rounds.h"
#include "tests/e2e/halting_disk.h"
#include "tests/e2e/small_disk.h"

namespace kvorum::e2e::snapshot_space {
namespace {

constexpr uint64_t kMegabyte = 1 << 20;
constexpr uint64_t kCopyBytes = 100 * kMegabyte;
// Size of a WAL segment. A running member preallocates the next and reserves space for one more.
constexpr uint64_t kSegmentBytes = 64'000'000;
constexpr int kKills = 8;

class SnapshotSpaceTest : public ::testing::Test {
 protected:
  void SetUp() override {
    if (!disk_.mounted()) GTEST_SKIP() << "may not mount a tmpfs here: run it as root";
    cluster_.Start();
    client_ = ConnectWhenReady(cluster_.endpoint(kOther));
    ASSERT_NE(client_, nullptr);
    for (uint64_t i = 0; i < kCopyBytes / kMegabyte; ++i) {
      Write("large/" + std::to_string(i), RandomBytes(&random_, kMegabyte));
    }
    Stop();
    for (int i = 0; i < 300; ++i) Write("small", std::to_string(i));
  }

  void Write(const std::string& key, const std::string& value) {
    ASSERT_TRUE(Comes([&] { return client_->Write({{key, {.value = value}}}).has_value(); }));
  }
  void Stop() {
    cluster_.member(kSmall).Signal(SIGTERM);
    cluster_.member(kSmall).Wait();
  }
  void Start() { cluster_.StartMember(kSmall, "existing"); }
  void ExpectEqual() {
    const auto small = ConnectWhenReady(cluster_.endpoint(kSmall));
    ASSERT_NE(small, nullptr) << cluster_.member(kSmall).output();
    const int64_t current = client_->Status()->header().revision();
    EXPECT_TRUE(Comes([&] {
      const auto hash = small->HashKv(0);
      return hash && hash->hash_revision() >= current;
    })) << cluster_.member(kSmall).output();
    EXPECT_THAT(Differences(*small, *client_, {current}), ::testing::IsEmpty());
    disk_.Clear();
    const std::string dir = cluster_.data_dir(kSmall);
    EXPECT_TRUE(Comes([&] { return Leftovers(dir).empty(); }))
        << ::testing::PrintToString(Leftovers(dir));
  }

  static constexpr size_t kSmall = 0;  // the member on the small disk
  static constexpr size_t kOther = 1;

  ScratchDir dir_;
  std::mt19937_64 random_ = SeededRandom();
  SmallDisk disk_{dir_.path() + "/m0", 1000 * kMegabyte};
  HaltingDisk halting_{dir_.path() + "/halt", "*/member/*", "*/member/snap/tmp[0-9]*", 60};
  // With --max-wals=0, the member cannot make space by purging its WAL.
  Cluster cluster_{{.dir = dir_.path(),
                    .extra_args = {"--snapshot-count=20", "--snapshot-catchup-entries=5",
                                   "--snapshot-send-format=bbolt", "--max-wals=0"},
                    .env = [this](size_t i) {
                      return i == kSmall ? halting_.env() : std::vector<std::string>();
                    }}};
  std::unique_ptr<Client> client_;
};

TEST_F(SnapshotSpaceTest, SpaceForTwoCopiesSufficesAfterAKillAtAnyPoint) {
  disk_.LeaveFree(kCopyBytes + 2 * kSegmentBytes + 30 * kMegabyte);
  int kills = 0;
  while (kills < kKills) {
    halting_.Arm(&random_);
    Start();
    const auto halted = halting_.Await(cluster_.member(kSmall), "ready to serve client");
    if (!halted) break;
    std::cout << "killed before " << *halted << std::endl;
    cluster_.member(kSmall).Signal(SIGKILL);
    cluster_.member(kSmall).Wait();
    ++kills;
  }
  EXPECT_GT(kills, 0);
  if (kills == kKills) Start();
  ExpectEqual();
}

TEST_F(SnapshotSpaceTest, SnapshotIsResentLaterToAFollowerWithoutSpace) {
  disk_.LeaveFree(kCopyBytes / 2 + kSegmentBytes);
  Start();
  Process& process = cluster_.member(kSmall);
  ASSERT_TRUE(
      process.WaitForOutput("not enough disk space for the received snapshot in", kWaitTimeout))
      << process.output();
  disk_.Clear();
  ExpectEqual();
}

}  // namespace
}  // namespace kvorum::e2e::snapshot_space
