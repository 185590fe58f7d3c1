#include "server/bootstrap/restored_directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>

#include "base/check.h"
#include "base/log/log.h"
#include "cmd/kvorumutl/utl.h"
#include "mvcc/backend/directory/store_dir.h"
#include "mvcc/key_value_view.h"
#include "proto/lease.pb.h"
#include "server/bootstrap/bootstrap.h"
#include "server/datadir/directory_ids.h"
#include "server/takeover/etcd_files.h"
#include "tests/mvcc/boltfile/bolt_image.h"
#include "tests/server/member_harness.h"
#include "tests/server/test_network.h"
#include "wal/wal.h"

namespace kvorum::server {
namespace {

using mvcc::boltfile::Buckets;
using ::testing::HasSubstr;

constexpr char kDatabase[] = "/data/member/snap/db";
constexpr char kUser[] = "\x0a\x04user";  // An authpb.User.

std::string BigEndian(uint64_t number) {
  std::string bytes;
  AppendBigEndian64(&bytes, number);
  return bytes;
}

// Returns a former cluster's data: a leased key, a user, and members that must not be restored.
Buckets FormerDatabase() {
  mvcc::KeyValueView kv{.key = "a",
                        .create_revision = Revision(7),
                        .mod_revision = Revision(7),
                        .version = 1,
                        .value = "1",
                        .lease = LeaseId(5)};
  leasepb::Lease lease;
  lease.set_id(5);
  lease.set_ttl(1000);
  return {{"auth", {{"authRevision", BigEndian(3)}}},
          {"authUsers", {{"user", kUser}}},
          {"cluster", {{"clusterVersion", "3.6.0"}}},
          {"key", {{mvcc::EncodeRowKey({Revision(7)}), kv.Encode()}}},
          {"lease", {{BigEndian(5), lease.SerializeAsString()}}},
          {"members", {{"1f", R"({"id":31,"peerURLs":["http://old:1"],"name":"old"})"}}},
          {"members_removed", {{"2f", "removed"}}},
          {"meta",
           {{"confState", R"({"voters":[31],"auto_leave":false})"},
            {"consistent_index", BigEndian(900)},
            {"term", BigEndian(7)}}}};
}

class RestoredDirectoryTest : public ::testing::Test {
 protected:
  RestoredDirectoryTest() { CHECK_OK(log::Configure({.level = log::Level::kError})); }
  void Restore(MemberHarness& member, const Buckets& buckets) {
    const std::string image = *mvcc::boltfile::WriteImage(buckets);
    ASSERT_OK(member.env.WriteFile("/saved", image));
    std::ostringstream out;
    ASSERT_EQ(utl::Run({"etcdutl", "snapshot", "restore", "/saved", "--data-dir", "/data",
                        "--skip-hash-check"},
                       {.env = &member.env, .clock = &member.clock, .out = &out, .err = &out}),
              0)
        << out.str();
    member.env.SyncEverything();
  }
  StatusOr<Recovered> Boot(MemberHarness& member) {
    return Bootstrap(member.config, member.env, member.clock);
  }
  // Copies the files of a restore from another host over member/, as `cp -r` does.
  void CopyRestoreOver(MemberHarness& member, const Buckets& buckets) {
    MemberHarness other;
    Restore(other, buckets);
    for (const char* const dir : {"/data/member/wal", "/data/member/snap"}) {
      const std::vector<std::string> names = other.env.List(dir).value();
      for (const std::string& name : names) {
        const std::string path = JoinPath(dir, name);
        std::string bytes = other.env.ReadFile(path).value();
        if (name.ends_with(".wal")) bytes.resize(4096);  // The rest is preallocated.
        ASSERT_OK(member.env.WriteFile(path, bytes));
      }
    }
    member.env.SyncEverything();
  }
  // Writes the bbolt file as another tool would have left it.
  void PutDatabase(const Buckets& buckets) {
    ASSERT_OK(member_.env.WriteFile(kDatabase, *mvcc::boltfile::WriteImage(buckets)));
    member_.env.SyncEverything();
  }
  void ExpectNewMembershipAlone(Recovered& recovered) {
    const std::vector<MemberInfo> members = recovered.membership->Members();
    ASSERT_EQ(members.size(), 1u);
    EXPECT_EQ(members[0].name, "default");
    EXPECT_TRUE(recovered.membership->Removed().empty());
    EXPECT_EQ(*recovered.backend->Get(mvcc::Bucket::kMeta, mvcc::kConfStateKey),
              R"({"voters":[10276657743932975437],"auto_leave":false})");
    EXPECT_EQ(*recovered.backend->Get(mvcc::Bucket::kMeta, mvcc::kConsistentIndexKey),
              BigEndian(1));
    EXPECT_EQ(*recovered.backend->Get(mvcc::Bucket::kMeta, mvcc::kTermKey), BigEndian(1));
  }

  MemberHarness member_;
};

TEST_F(RestoredDirectoryTest, AnUnsyncedRemovalOfTheFileSurvivesALaterPowerLoss) {
  Restore(member_, FormerDatabase());
  const std::string file = member_.env.ReadFile(kDatabase).value();
  ASSERT_OK(Boot(member_).status());
  // Recreates the state after a kill between the removal and the sync of its directory.
  ASSERT_OK(member_.env.WriteFile(kDatabase, file));
  member_.env.SyncEverything();
  ASSERT_OK(member_.env.RemoveFile(kDatabase));
  ASSERT_OK(Boot(member_).status());
  member_.Crash();
  EXPECT_FALSE(member_.env.Exists(kDatabase));
}

TEST_F(RestoredDirectoryTest, AKeptFileSurvivesAnInterruptedFirstStartAndIsAdopted) {
  for (int64_t calls = 1, whole = 0; whole < 2; ++calls) {
    SCOPED_TRACE("after " + std::to_string(calls) + " calls");
    MemberHarness member;
    member.config.keep_snap_db = true;
    Restore(member, FormerDatabase());
    const std::string restored = member.env.ReadFile(kDatabase).value();
    member.env.FailFromNthCall(FaultEnv::Op::kAny, calls, absl::InternalError("power cut"));
    if (Boot(member).ok()) ++whole;
    member.env.Crash({.files = Unsynced::kSectorsKept, .seed = static_cast<uint64_t>(calls)});
    ASSERT_OK(mvcc::boltfile::CheckDatabaseRows(member.env, kDatabase));
    ASSERT_OK(Boot(member).status());
    const DataPaths paths = DataPaths::Of(member.config);
    ASSERT_TRUE(HasOwnEtcdDatabase(member.env, paths).value());
    ASSERT_FALSE(member.env.Exists("/data/member/replaced-store"));
    // The file of another restore has the transaction ID that this one had.
    ASSERT_OK(member.env.WriteFile(kDatabase, restored));
    ASSERT_FALSE(HasOwnEtcdDatabase(member.env, paths).value());
  }
}

TEST_F(RestoredDirectoryTest, MemberServesTheRestoredData) {
  Restore(member_, FormerDatabase());
  member_.OpenAndWaitReady();
  EXPECT_EQ(member_.Value("a"), "1");
  EXPECT_THAT(member_.TimeToLive(5).keys, ::testing::ElementsAre("a"));
  EXPECT_EQ(member_.Put("b", "2"), Error::kOk);
  EXPECT_EQ(member_.Get("b").kvs(0).mod_revision(), 8);
  EXPECT_FALSE(member_.env.Exists(kDatabase));
  member_.Crash();
  member_.OpenAndWaitReady();
  EXPECT_EQ(member_.Value("a"), "1");
  EXPECT_EQ(member_.Value("b"), "2");
}

class RestoredDirectoryIdTest : public RestoredDirectoryTest {
 protected:
  static constexpr char kIdsFile[] = "/data/member/DIRECTORY-IDS";
  static constexpr MemberId kSelf{0x8e9e05c52164694d};

  RestoredDirectoryIdTest() { Restore(member_, FormerDatabase()); }

  // Opens the member with a transport, cuts the power before any election, and returns the IDs.
  DirectoryIds StartAndCrash() {
    const std::unique_ptr<Peers> peers = network_.NewPeers({"http://localhost:2380"});
    EXPECT_OK(EtcdServer::OpenStepped(member_.config,
                                      {.env = &member_.env,
                                       .clock = &member_.clock,
                                       .new_random = [this] { return NewSeededRandom(++seed_); },
                                       .peers = peers.get()}));
    member_.env.Crash({});
    return ParseDirectoryIds(member_.env.ReadFile(kIdsFile).value_or("")).value_or(DirectoryIds());
  }

  TestNetwork network_{member_.clock};
  uint64_t seed_ = 0;
};

TEST_F(RestoredDirectoryIdTest, IsDrawnOnce) {
  const DirectoryIds first = StartAndCrash();
  EXPECT_TRUE(first.contains(kSelf));
  EXPECT_EQ(StartAndCrash(), first);
}

// A crash after the import leaves this state, and so does a first start from a backup.
TEST_F(RestoredDirectoryIdTest, IsDrawnIfTheBackendExistsAlready) {
  ASSERT_OK(Boot(member_));
  member_.config.external_bootstrap = true;
  EXPECT_TRUE(StartAndCrash().contains(kSelf));
}

TEST_F(RestoredDirectoryIdTest, IsNotDrawnAfterARunWithoutOne) {
  member_.OpenAndWaitReady();  // Without a transport, it draws no ID, like etcd and 0.3.0.
  member_.Crash();
  EXPECT_TRUE(StartAndCrash().empty());
}

TEST_F(RestoredDirectoryIdTest, ReplacesTheIdOfTheFormerMember) {
  const DirectoryIds former = {{kSelf, peer::DirectoryId(7)}};
  ASSERT_OK(member_.env.WriteFile(kIdsFile, EncodeDirectoryIds(former)));
  EXPECT_NE(StartAndCrash().at(kSelf), former.at(kSelf));
}

TEST_F(RestoredDirectoryTest, MembershipComesFromTheWal) {
  Restore(member_, FormerDatabase());
  auto recovered = Boot(member_);
  ASSERT_OK(recovered);
  ExpectNewMembershipAlone(*recovered);
  EXPECT_EQ(*recovered->backend->Get(mvcc::Bucket::kAuthUsers, "user"), kUser);
}

// Debian's etcdctl keeps the former members' records and writes no term.
TEST_F(RestoredDirectoryTest, AcceptsADatabaseOfEtcd34) {
  Restore(member_, FormerDatabase());
  Buckets database = FormerDatabase();
  database["meta"] = {{"consistent_index", BigEndian(1)}};
  database.erase("members_removed");
  PutDatabase(database);
  auto recovered = Boot(member_);
  ASSERT_OK(recovered);
  ExpectNewMembershipAlone(*recovered);
  recovered = absl::CancelledError();  // Closes the member's files.
  member_.OpenAndWaitReady();
  EXPECT_EQ(member_.Value("a"), "1");
}

TEST_F(RestoredDirectoryTest, InterruptedFirstStartIsRedone) {
  int whole = 0;
  for (int64_t calls = 1; whole < 3; ++calls) {
    MemberHarness member;
    Restore(member, FormerDatabase());
    member.env.FailFromNthCall(FaultEnv::Op::kAny, calls, absl::InternalError("power cut"));
    if (Boot(member).ok()) ++whole;
    member.env.Crash({.files = calls % 3 == 0 ? Unsynced::kSectorsKept : Unsynced::kLost,
                      .names = calls % 2 == 0 ? Unsynced::kLost : Unsynced::kPrefixKept,
                      .seed = static_cast<uint64_t>(calls)});
    member.OpenAndWaitReady();
    ASSERT_EQ(member.Value("a"), "1") << "after " << calls << " calls";
    EXPECT_FALSE(member.env.Exists(kDatabase));
    EXPECT_FALSE(member.env.Exists("/data/member/replaced-store"));
    EXPECT_FALSE(member.env.Exists("/data/member/store-1.orphaned"));
    ASSERT_LT(calls, 2000);
  }
}

TEST_F(RestoredDirectoryTest, FirstStartWithoutSpaceReportsTheNeedAndLosesNothing) {
  Restore(member_, FormerDatabase());
  // The WAL gives its preallocated space, which is nearly its whole file, to the backend.
  const auto log = member_.env.Stat("/data/member/wal/0000000000000000-0000000000000000.wal");
  ASSERT_OK(log);
  member_.env.SetDiskBytes(member_.env.UsedBytes() - log->size + 10'000);
  for (int i = 0; i < 2; ++i) {
    const Status full = Boot(member_).status();
    EXPECT_CODE(kResourceExhausted, full);
    EXPECT_THAT(
        std::string(full.message()),
        HasSubstr("not enough disk space to build the RocksDB backend from /data/member/snap/db"));
    EXPECT_TRUE(member_.env.Exists(kDatabase));
    EXPECT_FALSE(member_.env.Exists("/data/member/store-1"));
  }
  member_.env.SetDiskBytes(uint64_t{1} << 40);
  member_.OpenAndWaitReady();
  EXPECT_EQ(member_.Value("a"), "1");
}

TEST_F(RestoredDirectoryTest, ADatabaseLeftBesideItsStoreIsRemoved) {
  Restore(member_, FormerDatabase());
  ASSERT_OK(Boot(member_));
  PutDatabase({});
  ASSERT_OK(Boot(member_));
  EXPECT_FALSE(member_.env.Exists(kDatabase));
}

TEST_F(RestoredDirectoryTest, ARestoreThatIsCopiedOverAMemberIsServed) {
  for (const std::string_view before :
       {"killed", "stopped", "damaged", "other token", "restored"}) {
    SCOPED_TRACE(before);
    MemberHarness member;
    if (before == "other token") member.config.initial_cluster_token = "other";
    if (before == "restored") {  // Its backend then has the same index as the new restore.
      Buckets earlier = FormerDatabase();
      earlier["key"].clear();
      Restore(member, earlier);
    }
    member.OpenAndWaitReady();
    ASSERT_EQ(member.Put("a", "old"), Error::kOk);
    before == "stopped" ? member.Stop() : member.Crash();
    if (before == "damaged") {
      ASSERT_OK(member.env.WriteFile("/data/member/store-0/CURRENT", "?"));
    }
    CopyRestoreOver(member, FormerDatabase());
    member.OpenAndWaitReady();
    EXPECT_EQ(member.Value("a"), "1");
    EXPECT_TRUE(member.env.Exists("/data/member/replaced-store/CURRENT"));
  }
}

TEST_F(RestoredDirectoryTest, ARestoredWalWithoutItsDatabaseIsRefused) {
  member_.OpenAndWaitReady();
  member_.Crash();
  CopyRestoreOver(member_, FormerDatabase());
  PutDatabase(FormerDatabase());
  EXPECT_THAT(member_.Open().ToString(), HasSubstr("is not from that restore"));
  ASSERT_OK(member_.env.RemoveFile(kDatabase));
  EXPECT_THAT(member_.Open().ToString(), HasSubstr("is not from that restore"));
}

TEST_F(RestoredDirectoryTest, TheOldWalIsNotReplayedOnARestoredDatabase) {
  member_.OpenAndWaitReady();
  member_.Crash();
  MemberHarness other;
  Restore(other, FormerDatabase());
  ASSERT_OK(member_.env.WriteFile(kDatabase, other.env.ReadFile(kDatabase).value()));
  EXPECT_THAT(member_.Open().ToString(), HasSubstr("snapshot restore, but the WAL"));
  ASSERT_OK(mvcc::DisownStoreDir(member_.env, "/data/member"));
  EXPECT_THAT(member_.Open().ToString(), HasSubstr("snapshot restore, but the WAL"));
}

constexpr char kReceivedDatabase[] = "/data/member/snap/0000000000000001.snap.db";

// Makes the restored database a snapshot that was received, but has not replaced the backend yet.
void LeaveAsReceivedSnapshot(FaultEnv& env) {
  ASSERT_OK(env.Rename(kDatabase, kReceivedDatabase));
  ASSERT_OK(mvcc::CreateStoreDir({.env = &env,
                                  .member_dir = "/data/member",
                                  .identity = {.cluster = ClusterId(0xcdf818194e3a8c32),
                                               .member = MemberId(0x8e9e05c52164694d)}},
                                 0));
  ASSERT_OK(mvcc::PublishStoreDir(env, "/data/member", 0));
}

TEST_F(RestoredDirectoryTest, ADamagedMessageOfAReceivedSnapshotIsFoundBeforeAnythingIsDeleted) {
  Restore(member_, FormerDatabase());
  LeaveAsReceivedSnapshot(member_.env);
  const std::string message = "/data/member/snap/0000000000000001-0000000000000001.snap";
  std::string bytes = member_.env.ReadFile(message).value();
  bytes.back() ^= 1;
  ASSERT_OK(member_.env.WriteFile(message, bytes));
  EXPECT_THAT(std::string(Boot(member_).status().message()),
              HasSubstr("cannot read " + message + ": snap: crc mismatch"));
  EXPECT_TRUE(member_.env.Exists("/data/member/store-0/CURRENT"));
  EXPECT_TRUE(member_.env.Exists(kReceivedDatabase));
}

TEST_F(RestoredDirectoryTest, APartlyDeletedCheckpointDoesNotHideTheErrorOfTheBackend) {
  Restore(member_, FormerDatabase());
  ASSERT_OK(Boot(member_));
  ASSERT_OK(member_.env.CreateDir("/data/member/checkpoint-1"));
  ASSERT_OK(member_.env.WriteFile("/data/member/checkpoint-1/CURRENT", "MANIFEST-000005\n"));
  member_.env.Inject({.op = FaultEnv::Op::kRead, .and_all_after = true, .path_part = "/MANIFEST"});
  const Status refusal = Boot(member_).status();
  EXPECT_TRUE(absl::IsInternal(refusal)) << refusal;
  EXPECT_THAT(refusal.ToString(),
              HasSubstr("cannot read the RocksDB backend /data/member/store-1"));
  EXPECT_THAT(refusal.ToString(), HasSubstr("cannot read /data/member/checkpoint-1"));
  member_.env.ClearFaults();
  EXPECT_OK(Boot(member_));
}

TEST_F(RestoredDirectoryTest, AnIoErrorDoesNotDeleteAReceivedSnapshot) {
  for (int64_t nth = 1; nth <= 8; ++nth) {
    SCOPED_TRACE(nth);
    MemberHarness member;
    Restore(member, FormerDatabase());
    LeaveAsReceivedSnapshot(member.env);
    member.env.Inject({.op = FaultEnv::Op::kInspect, .nth = nth, .path_part = kReceivedDatabase});
    Boot(member).IgnoreError();
    member.env.ClearFaults();
    const StatusOr<Recovered> recovered = Boot(member);
    ASSERT_OK(recovered);
    EXPECT_EQ(recovered->applied, Index(1));
  }
}

TEST_F(RestoredDirectoryTest, AuthenticationStaysEnabled) {
  Buckets database = FormerDatabase();
  database["auth"]["authEnabled"] = "\x01";
  Restore(member_, database);
  member_.OpenAndWaitReady();
  EXPECT_TRUE(member_.server->auth().enabled());
}

TEST_F(RestoredDirectoryTest, RefusesToStartOnAnInterruptedRestore) {
  Restore(member_, FormerDatabase());
  ASSERT_OK(member_.env.RemoveAll("/data/member/wal"));
  EXPECT_THAT(std::string(Boot(member_).status().message()), HasSubstr("no WAL segment"));
  // etcdutl creates the WAL before it writes the entries.
  ASSERT_OK(wal::Wal::Create(
      member_.env, "/data/member/wal",
      {.node = MemberId(0x8e9e05c52164694d), .cluster = ClusterId(0xcdf818194e3a8c32)}));
  EXPECT_THAT(std::string(Boot(member_).status().message()),
              HasSubstr("a snapshot restore into this directory was interrupted"));
  EXPECT_TRUE(member_.env.Exists(kDatabase));
}

TEST_F(RestoredDirectoryTest, ADamagedDatabaseLeavesTheDirectoryAsItWas) {
  Restore(member_, FormerDatabase());
  Buckets database = FormerDatabase();
  database["key"]["x"] = "no row";
  PutDatabase(database);
  EXPECT_CODE(kDataLoss, Boot(member_));
  EXPECT_TRUE(member_.env.Exists(kDatabase));
  PutDatabase(FormerDatabase());
  EXPECT_OK(Boot(member_));
}

}  // namespace
}  // namespace kvorum::server
