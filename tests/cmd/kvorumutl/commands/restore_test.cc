#include "cmd/kvorumutl/commands/restore.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "server/bootstrap/bootstrap.h"
#include "tests/cmd/kvorumutl/tool_fixture.h"
#include "tests/testing/temp_dir.h"
#include "wal/snap/snapshotter.h"
#include "wal/wal.h"

namespace kvorum::utl {
namespace {

using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr char kDatabase[] = "/r/member/snap/db";
constexpr char kRestore[] = "snapshot restore /saved --data-dir /r ";

class RestoreTest : public ToolTest {
 protected:
  RestoreTest() { Save(WithSum(*WriteImage(SmallDatabase()))); }
  void Save(const std::string& bytes) {
    ASSERT_OK(env_.WriteFile("/saved", bytes));
    env_.SyncEverything();
  }
  Buckets Restored() { return *ReadImage(*env_.ReadFile(kDatabase)); }
  StatusOr<server::Recovered> Boot() {
    server::Config config;
    config.data_dir = "/r";
    return server::Bootstrap(config, env_, clock_);
  }
};

TEST_F(RestoreTest, RecordsMatchTheSnapshotExceptForMembership) {
  ASSERT_EQ(Run(kRestore), 0) << err();
  Buckets expected = SmallDatabase();
  expected["members"] = {{"8e9e05c52164694d",
                          R"({"id":10276657743932975437,"peerURLs":["http://localhost:2380"],)"
                          R"("name":"default"})"}};
  expected["members_removed"].clear();
  expected["meta"]["consistent_index"] = BigEndian(1);
  expected["meta"]["term"] = BigEndian(1);
  EXPECT_EQ(Restored(), expected);
  EXPECT_THAT(err(), HasSubstr("\trestoring snapshot\t{\"path\": \"/saved\", \"wal-dir\": "
                               "\"/r/member/wal\", \"data-dir\": \"/r\""));
  EXPECT_THAT(err(), EndsWith("10737418240}\n"));
  EXPECT_EQ(out(), "");
}

TEST_F(RestoreTest, ClearsAlarmsExceptUnderTheNameEtcdutl) {
  Buckets saved = SmallDatabase();
  saved["alarm"] = {{"\x08\x1f\x10\x01", ""}, {"\x08\x2f\x10\x02", ""}};
  Save(WithSum(*WriteImage(saved)));
  ASSERT_EQ(RunOurs({"snapshot", "restore", "/saved", "--data-dir=/r"}), 0) << err();
  EXPECT_TRUE(Restored().at("alarm").empty());
  EXPECT_THAT(err(), HasSubstr("Warning: cleared the NOSPACE alarm of the former member 1f;"));
  EXPECT_THAT(err(), HasSubstr("Warning: cleared the CORRUPT alarm of the former member 2f;"));

  ASSERT_OK(env_.RemoveAll("/r"));
  ASSERT_EQ(Run(kRestore), 0) << err();
  EXPECT_EQ(Restored().at("alarm"), saved["alarm"]);
}

TEST_F(RestoreTest, WarnsIfItRepeatsTheClusterId) {
  const auto record = [](const std::string& url, std::optional<WallTime> added = std::nullopt) {
    const MemberId id = server::ComputeMemberId({url}, "old", added);
    return std::pair(HexId(id), server::EncodeMemberJson({.id = id, .peer_urls = {url}}));
  };
  // The founders were a, b and c. The member c was replaced at its address.
  Buckets saved = SmallDatabase();
  saved["members"] = {record("http://a:1"), record("http://b:1"), record("http://c:1", WallTime())};
  saved["members_removed"] = {{record("http://c:1").first, "removed"}};
  Save(WithSum(*WriteImage(saved)));
  const auto warns = [this](const std::string& token, const std::string& others) {
    EXPECT_OK(env_.RemoveAll("/r"));
    EXPECT_EQ(
        RunOurs({"snapshot", "restore", "/saved", "--data-dir=/r", "--name=a",
                 "--initial-advertise-peer-urls=http://a:1", "--initial-cluster-token=" + token,
                 "--initial-cluster=a=http://a:1" + others}),
        0)
        << err();
    return err().contains("repeats the former cluster ID");
  };
  EXPECT_TRUE(warns("old", ",b=http://b:1,c=http://c:1"));
  EXPECT_FALSE(warns("new", ",b=http://b:1,c=http://c:1"));
  EXPECT_FALSE(warns("old", ",b=http://b:1,d=http://d:1"));
  EXPECT_FALSE(warns("old", ""));
}

TEST_F(RestoreTest, AValueThatIsDamagedBeforeTheFirstStartIsRefused) {
  Save(WithSum(*WriteImage({{"key", {KeyRow(5, "a")}}, {"zoo", {{"lion", "roars"}}}})));
  ASSERT_EQ(Run(kRestore), 0) << err();
  std::string database = *env_.ReadFile(kDatabase);
  database.at(database.find("roars")) ^= 1;
  ASSERT_OK(env_.WriteFile(kDatabase, database));
  EXPECT_THAT(Boot().status().ToString(), HasSubstr("snap/db: checksum mismatch"));
}

TEST_F(RestoreTest, KeepsUnknownBucketsAndCreatesMissingOnes) {
  Save(WithSum(*WriteImage({{"key", {KeyRow(5, "a")}}, {"zoo", {{"lion", "roars"}}}})));
  ASSERT_EQ(Run(kRestore), 0) << err();
  const Buckets restored = Restored();
  EXPECT_EQ(restored.size(), 11u);
  EXPECT_EQ(restored.at("zoo").at("lion"), "roars");
  EXPECT_EQ(restored.at("meta").size(), 2u);
}

TEST_F(RestoreTest, WalAddsTheMembersAndRecordsTheSnapshot) {
  ASSERT_EQ(Run(std::string(kRestore) +
                "--name b --initial-cluster c=http://c:1,a=http://a:1,b=http://b:1 "
                "--initial-cluster-token t --initial-advertise-peer-urls http://b:1"),
            0)
      << err();
  ASSERT_OK_AND_ASSIGN(const auto records, wal::ValidSnapshotEntries(env_, "/r/member/wal"));
  EXPECT_EQ(records.back().index, Index(3));
  EXPECT_EQ(records.back().term, Term(1));
  ASSERT_OK_AND_ASSIGN(const wal::Replay log, wal::ReadLog(env_, "/r/member/wal", {}));
  ASSERT_EQ(log.entries.size(), 3u);
  std::vector<uint64_t> voters;
  for (const LogEntry& entry : log.entries) {
    raftpb::ConfChange change;
    ASSERT_TRUE(change.ParseFromString(std::string(entry.data.view())));
    EXPECT_EQ(change.type(), raftpb::ConfChangeAddNode);
    voters.push_back(change.node_id());
  }
  EXPECT_TRUE(std::is_sorted(voters.begin(), voters.end()));
  EXPECT_EQ(log.hard_state,
            (HardState{.term = Term(1), .vote = MemberId(voters[0]), .commit = Index(3)}));
  EXPECT_EQ(log.metadata.node, server::ComputeMemberId({"http://b:1"}, "t"));
  const std::string path = JoinPath("/r/member/snap", wal::snap::SnapName(Term(1), Index(3)));
  ASSERT_OK_AND_ASSIGN(const raftpb::Snapshot snapshot, wal::snap::ReadSnapFile(env_, path));
  EXPECT_EQ(snapshot.metadata().index(), 3u);
  EXPECT_THAT(snapshot.metadata().conf_state().voters(), ::testing::ElementsAreArray(voters));
  EXPECT_THAT(snapshot.data(), HasSubstr("/0/members/"));
  EXPECT_THAT(snapshot.data(), Not(HasSubstr("/0/version")));
}

TEST_F(RestoreTest, ABumpedRevisionIsMarkedAsCompacted) {
  ASSERT_EQ(Run(std::string(kRestore) + "--bump-revision 1000 --mark-compacted"), 0) << err();
  const Buckets restored = Restored();
  EXPECT_EQ(restored.at("key").rbegin()->first, mvcc::EncodeRowKey({Revision(1004)}));
  EXPECT_EQ(restored.at("key").rbegin()->second, "");
  EXPECT_EQ(restored.at("meta").at("scheduledCompactRev"), mvcc::EncodeRowKey({Revision(1004)}));
  EXPECT_THAT(err(), HasSubstr("\tbumping latest revision\t{\"latest-revision\": 4, "
                               "\"bump-amount\": 1000, \"new-latest-revision\": 1004}\n"));
  ASSERT_OK(Boot());
}

TEST_F(RestoreTest, ABumpBeyondAllRevisionsIsRefused) {
  EXPECT_EQ(Run(std::string(kRestore) + "--bump-revision 18446744073709551615 --mark-compacted"),
            1);
  EXPECT_THAT(err(), EndsWith("Error: --bump-revision would exceed the maximum revision\n"));
  EXPECT_FALSE(env_.Exists("/r"));
}

TEST_F(RestoreTest, VerifiesTheChecksumUnlessSkipped) {
  const std::string image = *WriteImage(SmallDatabase());
  Save(image);
  EXPECT_EQ(Run(kRestore), 1);
  EXPECT_THAT(err(), EndsWith("Error: snapshot missing hash but --skip-hash-check=false\n"));
  Save(image + std::string(32, '\x01'));
  EXPECT_EQ(Run(kRestore), 1);
  EXPECT_THAT(err(), HasSubstr("Error: expected sha256 [1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 "
                               "1 1 1 1 1 1 1 1 1 1 1], got ["));
  EXPECT_FALSE(env_.Exists("/r"));
  EXPECT_EQ(Run(std::string(kRestore) + "--skip-hash-check"), 0) << err();
}

TEST_F(RestoreTest, TellsTheRevisionOfAFileWithoutAHash) {
  Save(*WriteImage(SmallDatabase()));
  EXPECT_EQ(RunOurs({"snapshot", "restore", "/saved", "--data-dir=/r", "--skip-hash-check"}), 0);
  EXPECT_THAT(err(), HasSubstr("Warning: /saved ends at revision 4. If it is a copy of member/"));
}

TEST_F(RestoreTest, InvalidDatabaseGivesEtcdutlsExitCodes) {
  Save("too short");
  EXPECT_EQ(Run(std::string(kRestore) + "--skip-hash-check"), 1);
  EXPECT_THAT(err(), EndsWith("Error: seek /saved: invalid argument\n"));
  Save(std::string(9000, 'x'));
  EXPECT_EQ(Run(std::string(kRestore) + "--skip-hash-check"), 2);
  EXPECT_THAT(err(), EndsWith("Error: failed to open database: invalid database\n"));
  EXPECT_EQ(Run("snapshot restore /none --data-dir /r"), 1);
  EXPECT_THAT(err(), EndsWith("Error: open /none: no such file or directory\n"));
  EXPECT_FALSE(env_.Exists("/r"));
}

TEST_F(RestoreTest, AcceptsAndRemovesTheFilesThatADeletedMemberLeft) {
  ASSERT_OK(env_.CreateDir("/r"));
  ASSERT_OK(env_.WriteFile("/r/upgrade-2-8e9e05c52164694d", ""));
  ASSERT_OK(env_.WriteFile("/r/stale-copy", ""));
  ASSERT_OK(env_.WriteFile("/r/proxy", "an operator's file"));
  EXPECT_EQ(Run(kRestore), 1);
  ASSERT_OK(env_.WriteFile("/r/proxy", "kvorum created this file"));
  EXPECT_EQ(Run("snapshot restore /none --data-dir /r"), 1);
  EXPECT_EQ(env_.List("/r")->size(), 3U);
  ASSERT_EQ(Run(kRestore), 0) << err();
  EXPECT_THAT(*env_.List("/r"), ElementsAre("member"));
}

TEST_F(RestoreTest, NothingIsOverwritten) {
  ASSERT_EQ(Run(kRestore), 0);
  EXPECT_EQ(Run(kRestore), 1);
  EXPECT_EQ(err(), "Error: data-dir \"/r\" not empty or could not be read\n");
  EXPECT_EQ(Run("snapshot restore /saved --data-dir /other --wal-dir /r/member/wal"), 1);
  EXPECT_EQ(err(), "Error: wal-dir \"/r/member/wal\" exists\n");
  ASSERT_OK(env_.CreateDir("/empty"));
  EXPECT_EQ(Run("snapshot restore /saved --data-dir /empty --wal-dir /w/wal"), 0) << err();
  EXPECT_TRUE(wal::Exists(env_, "/w/wal"));
}

TEST_F(RestoreTest, AcceptsNewVolumesForDataAndWal) {
  ASSERT_OK(env_.CreateDirs("/r/lost+found"));
  ASSERT_OK(env_.CreateDirs("/w/lost+found"));
  ASSERT_EQ(Run(std::string(kRestore) + "--wal-dir /w/"), 0) << err();
  EXPECT_THAT(*env_.List("/"), ElementsAre("r", "saved", "w"));
  EXPECT_THAT(*env_.List("/r"), ElementsAre("lost+found", "member"));
  EXPECT_THAT(*env_.List("/w"), ElementsAre(EndsWith(".wal"), "lost+found"));
  server::Config config;
  config.data_dir = "/r";
  config.wal_dir = "/w";
  EXPECT_OK(server::Bootstrap(config, env_, clock_));
}

TEST_F(RestoreTest, AFileNamedLostAndFoundIsData) {
  ASSERT_OK(env_.CreateDir("/r"));
  ASSERT_OK(env_.WriteFile("/r/lost+found", "data"));
  EXPECT_EQ(Run(kRestore), 1);
}

TEST_F(RestoreTest, RemovesOnlyFilesThatItCreated) {
  const std::vector<std::string> kept = {"/r/lost+found", "/w/lost+found", "/w.part", "/w.tmp"};
  for (const std::string& dir : kept) {
    ASSERT_OK(env_.CreateDirs(dir));
    ASSERT_OK(env_.WriteFile(dir + "/file", "data"));
  }
  for (int64_t calls = 1;; ++calls) {
    ASSERT_LT(calls, 1000);
    env_.FailNthCall(FaultEnv::Op::kAny, calls, absl::ResourceExhaustedError("disk full"));
    const int code = Run(std::string(kRestore) + "--wal-dir /w");
    env_.ClearFaults();
    for (const std::string& dir : kept) ASSERT_TRUE(env_.Exists(dir + "/file")) << calls;
    if (code == 0) break;
    ASSERT_THAT(*env_.List("/r"), ElementsAre("lost+found")) << calls;
    ASSERT_THAT(*env_.List("/w"), ElementsAre("lost+found")) << calls;
  }
}

TEST_F(RestoreTest, KeepsADanglingLinkToAnUnmountedVolume) {
  const TempDir dir;
  ASSERT_OK(PosixEnv().WriteFile(dir / "saved", *env_.ReadFile("/saved")));
  std::filesystem::create_symlink(dir / "unmounted/volume", dir / "link");
  cli::CommandContext posix = context();
  posix.env = &PosixEnv();
  for (const auto& [data, wal] : {std::pair{"link", "wal"}, std::pair{"data", "link"}}) {
    EXPECT_EQ(utl::Run({"etcdutl", "snapshot", "restore", dir / "saved", "--data-dir", dir / data,
                        "--wal-dir", dir / wal},
                       posix),
              1);
    EXPECT_THAT(*PosixEnv().List(dir.path()), ElementsAre("link", "saved"));
  }
}

TEST_F(RestoreTest, ContradictingFlagsAreRefusedFirst) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"--name x", "couldn't find local name \"x\" in the initial cluster configuration"},
      {"--initial-advertise-peer-urls x", "URL scheme must be http, https, unix, or unixs: x"},
      {"--initial-cluster default", "URL scheme must be http, https, unix, or unixs: "},
      {"--initial-cluster default=http://localhost:2380,b=http://localhost:2380",
       "initial cluster b=http://localhost:2380,default=http://localhost:2380 has duplicate url"},
      {"--initial-cluster default=http://10.0.0.1:1 --initial-advertise-peer-urls "
       "http://10.0.0.2:1",
       "--initial-cluster has default=http://10.0.0.1:1 but missing from "
       "--initial-advertise-peer-urls=http://10.0.0.2:1 (resolved urls: \"http://10.0.0.2:1\" != "
       "\"http://10.0.0.1:1\")"}};
  for (const auto& [flags, error] : cases) {
    EXPECT_EQ(Run(kRestore + flags), 1);
    EXPECT_EQ(err(), "Error: " + error + "\n");
  }
  EXPECT_FALSE(env_.Exists("/r"));
}

TEST_F(RestoreTest, KvorumStartsOnIt) {
  ASSERT_EQ(Run(kRestore), 0);
  ASSERT_OK_AND_ASSIGN(const server::Recovered member, Boot());
  EXPECT_EQ(member.applied, Index(1));
  EXPECT_EQ(member.membership->Members().size(), 1u);
  EXPECT_EQ(*member.backend->Get(mvcc::Bucket::kAuthUsers, "user"), kUserRow);
}

// The replay of a backup can take long, and the process may be killed meanwhile.
TEST_F(RestoreTest, AMemberRefusesTheDirectoryWhileItsStoreIsBuilt) {
  const RestoreOptions options{.data_dir = "/r",
                               .wal_dir = "/r/member/wal",
                               .cluster = {.name = "a",
                                           .initial_cluster = "a=http://localhost:2380",
                                           .initial_advertise_peer_urls = "http://localhost:2380"}};
  const auto build = [this](const auto& /*use*/) {
    EXPECT_OK(env_.DurableContents(kDatabase).status());
    EXPECT_FALSE(Boot().ok());
    return absl::CancelledError("interrupted");
  };
  EXPECT_CODE(kCancelled, RestoreFromStore(options, build, context(), nullptr));
  EXPECT_FALSE(env_.Exists("/r/member"));
}

// No failure leaves partial output.
TEST_F(RestoreTest, AFailureLeavesNothing) {
  bool done = false;
  for (int64_t calls = 1; !done; ++calls) {
    env_.ClearFaults();
    env_.FailNthCall(FaultEnv::Op::kAny, calls, absl::ResourceExhaustedError("disk full"));
    const int code = Run(kRestore);
    // The injected failure may hit a cleanup call, or no call at all.
    done = env_.Exists("/r/member/wal");
    EXPECT_EQ(code, done ? 0 : 1) << err();
    EXPECT_EQ(env_.Exists("/r"), done) << "after " << calls << " calls";
    ASSERT_LT(calls, 1000);
  }
}

// A power cut leaves a complete directory, one that a server refuses, or nothing.
TEST_F(RestoreTest, APowerCutAnywhereLosesNothing) {
  int refused = 0;
  int whole = 0;
  for (int64_t calls = 1; whole < 3; ++calls) {
    ASSERT_OK(env_.RemoveAll("/r"));
    env_.SyncEverything();
    env_.FailFromNthCall(FaultEnv::Op::kAny, calls, absl::InternalError("power cut"));
    const bool done = Run(kRestore) == 0;
    env_.Crash({.files = calls % 3 == 0 ? Unsynced::kSectorsKept : Unsynced::kLost,
                .names = calls % 2 == 0 ? Unsynced::kLost : Unsynced::kPrefixKept,
                .seed = static_cast<uint64_t>(calls)});
    if (!done && !env_.Exists(kDatabase)) continue;  // Nothing was left on disk.
    const auto booted = Boot();
    if (done) {
      ASSERT_OK(booted) << "after " << calls << " calls";
    }
    booted.ok() ? ++whole : ++refused;
    if (booted.ok()) {
      EXPECT_EQ(*booted->backend->Get(mvcc::Bucket::kAuthUsers, "user"), kUserRow);
    }
    ASSERT_LT(calls, 1000);
  }
  EXPECT_GT(refused, 5);
}

}  // namespace
}  // namespace kvorum::utl
