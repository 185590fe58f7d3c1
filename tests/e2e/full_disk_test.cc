// Runs a member on a disk that other programs have filled, except for a given number of megabytes.
// The member must stay up, report what it cannot do, reclaim superseded revisions by compaction,
// and lose nothing, even when killed. A few sizes run by default, and all with KVORUM_ALL_STEPS=1.

#include <gtest/gtest.h>

#include <chrono>
#include <csignal>
#include <cstdlib>
#include <set>
#include <sstream>

#include "tests/e2e/client.h"
#include "tests/e2e/crash/crash_rounds.h"
#include "tests/e2e/process.h"
#include "tests/e2e/rounds.h"
#include "tests/e2e/small_disk.h"

namespace kvorum::e2e::full_disk {
namespace {

constexpr uint64_t kMegabyte = 1 << 20;
constexpr int kDeadMegabytes = 70;
constexpr size_t kValueBytes = 512 << 10;

class FullDiskTest : public ::testing::TestWithParam<int> {
 protected:
  void SetUp() override {
    if (!disk_.mounted()) GTEST_SKIP() << "may not mount a tmpfs here: run it as root";
    Start({.data_dir = data_dir_, .extra_args = {"--quota-backend-bytes=8589934592"}});
  }

  void Start(const Member::Options& options) {
    member_ = std::make_unique<Member>(options);
    client_ = std::make_unique<Client>(member_->endpoint());
  }
  bool Put(const std::string& key) {
    if (!client_->Write({{key, {RandomBytes(&random_, kValueBytes)}}})) return false;
    acknowledged_.insert(key);
    return true;
  }
  bool Lives() { return client_->Status().has_value(); }
  int64_t Revision() { return client_->Status()->header().revision(); }
  uint64_t StoreBytes() { return BytesBelow(data_dir_, ".sst"); }
  std::set<std::string> Keys() {
    std::istringstream lines(member_->Etcdctl({"get", "", "--prefix", "--keys-only"}).out);
    std::set<std::string> keys;
    for (std::string line; std::getline(lines, line);) keys.insert(line);
    return keys;
  }
  // Puts values until a put is rejected. Returns the number of megabytes of live values added.
  int PutUntilRefused() {
    int puts = 0;
    while (puts < 2 * GetParam() + 200 && Put("more/" + std::to_string(puts))) ++puts;
    return puts * static_cast<int>(kValueBytes) / static_cast<int>(kMegabyte);
  }

  ScratchDir dir_;
  SmallDisk disk_{dir_.path() + "/disk", 900 * kMegabyte};
  const std::string data_dir_ = dir_.path() + "/disk/data";
  std::mt19937_64 random_ = SeededRandom();
  std::unique_ptr<Member> member_;
  std::unique_ptr<Client> client_;
  std::set<std::string> acknowledged_;
};

TEST_P(FullDiskTest, MemberSurvivesAndCompactionFreesSpace) {
  for (int i = 0; i < 2 * kDeadMegabytes; ++i) ASSERT_TRUE(Put("hot"));
  ASSERT_TRUE(Put("stays"));
  // The WAL has just begun a segment. The next one is its reserve, and is allocated meanwhile.
  ASSERT_TRUE(Comes([this] { return BytesBelow(data_dir_, ".tmp") >= 60 * kMegabyte; },
                    std::chrono::seconds(60)));
  disk_.LeaveFree(static_cast<uint64_t>(GetParam()) * kMegabyte);
  const int live_megabytes = PutUntilRefused();
  ASSERT_TRUE(Lives()) << member_->process().output();

  // A compaction that returned a no-space error is still carried out later.
  const int64_t compacted = Revision();
  const auto compact = [&] {
    return client_->Compact(compacted, /*physical=*/false).ok() || client_->IsCompacted(1);
  };
  EXPECT_TRUE(Comes(compact, std::chrono::seconds(20))) << member_->process().output();
  const uint64_t expected = static_cast<uint64_t>((live_megabytes * 3 / 2 + 20) * kMegabyte);
  EXPECT_TRUE(Comes([&] { return StoreBytes() < expected; }, std::chrono::seconds(60)))
      << StoreBytes() << " bytes are left, of which live are " << live_megabytes << " MB";
  const grpc::Status defragmented = client_->Defragment();
  EXPECT_TRUE(defragmented.ok()) << defragmented.error_message();
  ASSERT_TRUE(Comes([this] { return Put("after"); }, std::chrono::seconds(20)));

  const int64_t revision = Revision();
  const auto hash = client_->HashKv(revision);
  ASSERT_TRUE(hash);
  member_->process().Signal(SIGKILL);
  EXPECT_EQ(member_->process().Wait(), 128 + SIGKILL);
  Start(Member::Options(member_->options()));
  EXPECT_EQ(client_->HashKv(revision)->hash(), hash->hash());
  const std::set<std::string> keys = Keys();
  for (const std::string& key : acknowledged_) EXPECT_TRUE(keys.contains(key)) << key;

  const uint64_t free = disk_.FreeBytes();
  disk_.Clear();
  ASSERT_GT(disk_.FreeBytes(), free);
  EXPECT_TRUE(Comes([this] { return Put("end"); }, std::chrono::seconds(20)));
  member_->process().Signal(SIGTERM);
  EXPECT_EQ(member_->process().Wait(), 128 + SIGTERM);
}

std::vector<int> Sizes() {
  // With the last two sizes, the WAL starts a new segment shortly before the disk is full.
  if (!RunsAllSteps()) return {0, 30, 56, 64};
  std::vector<int> all;
  for (int megabytes = 0; megabytes <= 200; megabytes += 8) all.push_back(megabytes);
  return all;
}
INSTANTIATE_TEST_SUITE_P(MegabytesLeft, FullDiskTest, ::testing::ValuesIn(Sizes()));

// Root ignores the owner and the mode, but not the attribute that makes a directory immutable.
TEST(DirectoryAccessTest, MemberStopsWritingAndResumesWithoutARestart) {
  const ScratchDir dir;
  const SmallDisk disk(dir.path() + "/disk", 400 * kMegabyte);
  if (!disk.mounted()) GTEST_SKIP() << "may not mount a tmpfs here: run it as root";
  const std::string data_dir = dir.path() + "/disk/data";
  Member member({.data_dir = data_dir});
  ASSERT_TRUE(Comes([&] { return BytesBelow(data_dir, ".tmp") >= 60 * kMegabyte; },
                    std::chrono::seconds(60)));
  const auto set_attribute = [&](const char* change) {
    return RunCommand({"find", data_dir, "-type", "d", "-exec", "chattr", change, "{}", "+"});
  };
  if (set_attribute("+i").exit_code != 0) GTEST_SKIP() << "this tmpfs has no attributes";
  Client client(member.endpoint());
  const auto put = [&] { return client.Write({{"key", {std::string(kValueBytes, 'v')}}}); };
  int puts = 0;
  while (puts < 100 && put()) ++puts;
  EXPECT_GT(puts, 10);
  EXPECT_LT(puts, 100);
  ASSERT_EQ(set_attribute("-i").exit_code, 0);
  EXPECT_TRUE(Comes([&] { return static_cast<bool>(put()); }, std::chrono::seconds(20)))
      << member.process().output();
}

// The disk holds one WAL segment, but not the space that is reserved for a compaction.
TEST(LowDiskTest, MemberThatRejectsWritesDeclinesTheLeadership) {
  const ScratchDir dir;
  SmallDisk disk(dir.path() + "/disk", 300 * kMegabyte);
  if (!disk.mounted()) GTEST_SKIP() << "may not mount a tmpfs here: run it as root";
  disk.LeaveFree(68 * kMegabyte);
  const Member member({.data_dir = dir.path() + "/disk/data"});
  const std::string url =
      "http://127.0.0.1:" + std::to_string(member.options().peer_port) + "/kvorum/priority";
  const auto reports = [&url](const std::string& text) {
    return RunCommand({"curl", "-s", "-m", "20", "-X", "POST", url}).out.find(text) !=
           std::string::npos;
  };
  EXPECT_TRUE(Comes([&] { return reports(R"("fault":"disk_full")"); }, std::chrono::seconds(20)));
  disk.Clear();
  EXPECT_TRUE(Comes([&] { return reports(R"("fault":"")"); }, std::chrono::seconds(20)));
}

}  // namespace
}  // namespace kvorum::e2e::full_disk
