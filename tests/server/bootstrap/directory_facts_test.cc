// A refused start names the file and the next step, and changes nothing.

#include "server/bootstrap/directory_facts.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "base/crc32c.h"
#include "tests/server/member_harness.h"
#include "wal/wal.h"

namespace kvorum::server {
namespace {

class VerifyDirectoryTest : public ::testing::Test {
 protected:
  static constexpr char kSegment[] = "/data/member/wal/0000000000000000-0000000000000000.wal";

  VerifyDirectoryTest() { member_.config.log_bounds.segment_bytes = 256 << 10; }

  void PutKeys() {
    member_.OpenAndWaitReady();
    for (int i = 0; i < 100; ++i) ASSERT_EQ(member_.Put(std::to_string(i), "value"), Error::kOk);
  }
  void Kill() {
    member_.env.SyncEverything();
    member_.Crash();
  }
  void Edit(const std::string& path, const std::function<void(std::string&)>& edit) {
    std::string bytes = member_.env.ReadFile(path).value();
    edit(bytes);
    ASSERT_OK(member_.env.WriteFile(path, bytes));
  }

  // Returns the size and checksum of each file under `dir`.
  std::map<std::string, std::pair<size_t, uint32_t>> Contents(const std::string& dir) {
    std::map<std::string, std::pair<size_t, uint32_t>> contents = {{dir, {}}};
    const std::vector<std::string> names = member_.env.List(dir).value();
    for (const std::string& name : names) {
      const std::string path = JoinPath(dir, name);
      if (member_.env.Stat(path)->is_directory) {
        contents.merge(Contents(path));
      } else {
        const std::string bytes = member_.env.ReadFile(path).value();
        contents[path] = {bytes.size(), Crc32c(0, bytes)};
      }
    }
    return contents;
  }

  void ExpectRefused(const std::string& file, const std::string& cause) {
    // A start that is not refused removes these.
    ASSERT_OK(member_.env.WriteFile("/data/member/snap/tmp123", "partial transfer"));
    ASSERT_OK(member_.env.WriteFile("/data/member/snap/0000000000000009.snap.db", "unused"));
    const auto before = Contents("/data");
    const std::string error(member_.Open().message());
    EXPECT_THAT(error, ::testing::HasSubstr(file));
    EXPECT_THAT(error, ::testing::HasSubstr(cause));
    EXPECT_THAT(error, ::testing::HasSubstr("kvorumutl check /data"));
    EXPECT_EQ(Contents("/data"), before);
  }

  MemberHarness member_;
};

TEST_F(VerifyDirectoryTest, ZeroedSectorInTheWalOfAKilledMember) {
  PutKeys();
  Kill();
  Edit(kSegment, [](std::string& bytes) { bytes.replace(4096, 512, 512, '\0'); });
  ExpectRefused(std::string(kSegment) + " at offset ", "sync mark");
}

// The commit index, which is written at the next tick, carries the proof for the last write.
TEST_F(VerifyDirectoryTest, ZerosInTheLastAcknowledgedWriteOfAKilledMember) {
  member_.OpenAndWaitReady();
  ASSERT_EQ(member_.Put("last", std::string(2000, 'v')), Error::kOk);
  member_.clock.Advance(std::chrono::milliseconds(member_.config.heartbeat_interval_ms));
  member_.StepUntilIdle();
  Kill();
  Edit(kSegment, [](std::string& bytes) {
    bytes.replace((bytes.find("vvvvvvvv") / 512 + 1) * 512, 512, 512, '\0');
  });
  ExpectRefused(kSegment, "sync mark");
}

TEST_F(VerifyDirectoryTest, TruncatedWalLacksAppliedEntries) {
  PutKeys();
  member_.Stop();
  Edit(kSegment, [](std::string& bytes) { bytes.resize(4099); });
  ExpectRefused(kSegment, "has applied");
}

TEST_F(VerifyDirectoryTest, FlippedBitInTheNameOfTheBackend) {
  PutKeys();
  member_.Stop();
  Edit("/data/member/STORE", [](std::string& bytes) { bytes[6] ^= 1; });
  ExpectRefused("/data/member/STORE", "store-1");
}

TEST_F(VerifyDirectoryTest, FlippedNameSelectsAStaleBackend) {
  member_.config.snapshot_count = 10;
  PutKeys();
  // The snapshot is recorded only after RocksDB's background thread has flushed the backend.
  ASSERT_TRUE(member_.StepUntil([this] {
    return wal::ValidSnapshotEntries(member_.env, "/data/member/wal").value().size() > 1;
  }));
  member_.Stop();
  const auto state = InspectWal(member_.env, DataPaths::Of(member_.config));
  ASSERT_OK(state);
  ASSERT_GT(state->start.index, Index(0));
  ASSERT_OK(mvcc::CreateStoreDir(
      {.env = &member_.env,
       .member_dir = "/data/member",
       .identity = {.cluster = state->identity.cluster, .member = state->identity.node}},
      1));
  Edit("/data/member/STORE", [](std::string& bytes) { bytes[6] ^= 1; });
  ExpectRefused("/data/member/STORE", "begins only after entry");
}

TEST_F(VerifyDirectoryTest, BackendWithoutItsNameFileIsAheadOfTheWal) {
  PutKeys();
  member_.Stop();
  Edit(kSegment, [](std::string& bytes) { bytes.resize(4099); });
  ASSERT_OK(member_.env.RemoveFile("/data/member/STORE"));
  ExpectRefused("/data/member/store-0", "has applied");
}

TEST_F(VerifyDirectoryTest, DamagedManifest) {
  PutKeys();
  member_.Stop();
  std::string manifest = member_.env.ReadFile("/data/member/store-0/CURRENT").value();
  manifest = "/data/member/store-0/" + manifest.substr(0, manifest.size() - 1);
  Edit(manifest, [](std::string& bytes) { bytes[20] ^= 1; });
  ExpectRefused(manifest, "cannot read the RocksDB backend");
}

TEST_F(VerifyDirectoryTest, MissingWal) {
  PutKeys();
  member_.Stop();
  ASSERT_OK(member_.env.RemoveFile(kSegment));
  ASSERT_OK(member_.env.RemoveFile("/data/member/STORE"));
  ExpectRefused("/data/member/wal", "no WAL segment");
}

TEST_F(VerifyDirectoryTest, EmptyBackendDirectoryDoesNotPreventTheFirstStart) {
  ASSERT_OK(member_.env.CreateDirs("/data/member/store-0"));
  EXPECT_EQ(member_.Open(), absl::OkStatus());
}

TEST_F(VerifyDirectoryTest, UnreadableWalDirectoryIsNotReportedAsMissing) {
  member_.config.wal_dir = "/fast/wal";
  PutKeys();
  member_.Stop();
  member_.env.Inject({.op = FaultEnv::Op::kInspect,
                      .and_all_after = true,
                      .path_part = "/fast/wal",
                      .status = absl::InternalError("Permission denied")});
  const std::string error(member_.Open().message());
  EXPECT_THAT(error, ::testing::ContainsRegex("/fast/wal.*Permission denied.*permissions"));
  EXPECT_THAT(error, ::testing::Not(::testing::HasSubstr("replace this member")));
}

TEST_F(VerifyDirectoryTest, TornTailIsReportedAndThenRepaired) {
  PutKeys();
  Kill();
  Edit(kSegment, [](std::string& bytes) { bytes.replace(128 << 10, 512, 512, 'x'); });
  const auto state = InspectWal(member_.env, DataPaths::Of(member_.config));
  ASSERT_OK(state);
  ASSERT_TRUE(state->torn_tail.has_value());
  EXPECT_EQ(state->torn_tail->path, kSegment);
  member_.OpenAndWaitReady();
  EXPECT_EQ(member_.Value("99"), "value");
  EXPECT_TRUE(member_.env.Exists(std::string(kSegment) + ".broken"));
}

}  // namespace
}  // namespace kvorum::server
