#include "server/takeover/etcd_directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "mvcc/key_value_view.h"
#include "server/member.h"
#include "server/takeover/etcd_files.h"
#include "tests/mvcc/boltfile/bolt_image.h"
#include "tests/server/member_harness.h"

namespace kvorum::server {
namespace {

using mvcc::boltfile::Buckets;
using ::testing::HasSubstr;

constexpr char kMember[] = "/data/member";
constexpr char kLeftDatabase[] = "/data/member/snap/db";
constexpr char kLog[] = "/data/member/wal";
constexpr char kSegment[] = "0000000000000000-0000000000000000.wal";
constexpr char kKept[] = "/data/member/etcd-original";
constexpr MemberId kEtcdMember(31);

std::string RowNumber(uint64_t number) {
  std::string bytes;
  AppendBigEndian64(&bytes, number);
  return bytes;
}

LogEntry PutEntry(uint64_t index, const std::string& key, const std::string& value) {
  etcdserverpb::InternalRaftRequest request;
  request.mutable_header()->set_id(index);
  request.mutable_put()->set_key(key);
  request.mutable_put()->set_value(value);
  return {.term = Term(2), .index = Index(index), .data = SharedBytes(request.SerializeAsString())};
}

// Simulates a killed etcd: the WAL ends at entry 4, and the bbolt file has applied entry 3.
class EtcdDirectoryTest : public ::testing::Test {
 protected:
  static Buckets Database(const std::string& version = "3.7.0") {
    const mvcc::KeyValueView kv{.key = "a",
                                .create_revision = Revision(2),
                                .mod_revision = Revision(2),
                                .version = 1,
                                .value = "1"};
    Buckets buckets = {{"auth", {{"authRevision", RowNumber(1)}}},
                       {"cluster", {{"clusterVersion", "3.7.0"}}},
                       {"key", {{mvcc::EncodeRowKey({Revision(2)}), kv.Encode()}}},
                       {"members", {{"1f", EncodeMemberJson(Self())}}},
                       {"members_removed", {}},
                       {"meta", {{"consistent_index", RowNumber(3)}, {"term", RowNumber(2)}}}};
    if (!version.empty()) buckets["meta"]["storageVersion"] = version;
    return buckets;
  }
  static MemberInfo Self() {
    return {.id = kEtcdMember, .name = "default", .peer_urls = {"http://localhost:2380"}};
  }
  static void Leave(MemberHarness& member, const Buckets& database) {
    FaultEnv& env = member.env;
    ASSERT_OK(env.CreateDirs("/data/member/snap"));
    ASSERT_OK(env.WriteFile(kLeftDatabase, *mvcc::boltfile::WriteImage(database)));
    auto wal = wal::Wal::Create(env, kLog, {.node = kEtcdMember, .cluster = ClusterId(77)});
    ASSERT_OK(wal);
    raftpb::ConfChange change;
    change.set_type(raftpb::ConfChangeAddNode);
    change.set_node_id(kEtcdMember.value());
    change.set_context(EncodeMemberJson(Self()));
    const LogEntry entries[] = {{.type = EntryType::kConfChange,
                                 .term = Term(1),
                                 .index = Index(1),
                                 .data = SharedBytes(change.SerializeAsString())},
                                {.term = Term(2), .index = Index(2)},
                                PutEntry(3, "a", "1"),
                                PutEntry(4, "b", "2")};
    ASSERT_OK((*wal)->Save({.term = Term(2), .vote = kEtcdMember, .commit = Index(4)}, entries));
    ASSERT_OK((*wal)->Close());
    env.SyncEverything();
  }
  static void ExpectServes(MemberHarness& member) {
    member.OpenAndWaitReady();
    EXPECT_EQ(member.Value("a"), "1");
    EXPECT_EQ(member.Get("b").kvs(0).mod_revision(), 3);
    EXPECT_FALSE(member.env.Exists(kLeftDatabase));
    EXPECT_FALSE(member.env.Exists(std::string(kKept) + ".tmp"));
  }
  // Returns the contents of all files under the directory, by path.
  static std::map<std::string, std::string> Files(Env& env, const std::string& dir) {
    std::map<std::string, std::string> files;
    const std::vector<std::string> names = env.List(dir).value();
    for (const std::string& name : names) {
      const std::string path = JoinPath(dir, name);
      if (env.Stat(path)->is_directory) {
        files.merge(Files(env, path));
      } else {
        files[path] = env.ReadFile(path).value();
      }
    }
    return files;
  }

  MemberHarness member_;
};

TEST_F(EtcdDirectoryTest, MemberResumesWhereEtcdStopped) {
  Leave(member_, Database());
  ExpectServes(member_);
  EXPECT_EQ(member_.Put("c", "3"), Error::kOk);
  member_.Crash();
  ExpectServes(member_);
  EXPECT_EQ(member_.Value("c"), "3");
}

TEST_F(EtcdDirectoryTest, KeepsTheOriginalFiles) {
  Leave(member_, Database("3.6.0"));
  const std::string database = *member_.env.ReadFile(kLeftDatabase);
  const std::string log = *member_.env.ReadFile(JoinPath(kLog, kSegment));
  ExpectServes(member_);
  EXPECT_EQ(member_.Put("c", "3"), Error::kOk);
  EXPECT_EQ(*member_.env.ReadFile(JoinPath(kKept, "member/snap/db")), database);
  EXPECT_EQ(*member_.env.ReadFile(JoinPath(kKept, JoinPath("member/wal", kSegment))), log);
}

TEST_F(EtcdDirectoryTest, TheSnapshotDirectoryMayBeAnotherFileSystem) {
  Leave(member_, Database());
  const std::string database = *member_.env.ReadFile(kLeftDatabase);
  member_.env.Inject({.op = FaultEnv::Op::kRename,
                      .path_part = kLeftDatabase,
                      .status = absl::InternalError("Invalid cross-device link")});
  ExpectServes(member_);
  EXPECT_EQ(*member_.env.ReadFile(JoinPath(kKept, "member/snap/db")), database);
}

TEST_F(EtcdDirectoryTest, InterruptedStartIsRedoneOrCompleted) {
  int whole = 0;
  for (int64_t calls = 1; whole < 2; calls += 3) {
    MemberHarness member;
    Leave(member, Database());
    const std::string database = *member.env.ReadFile(kLeftDatabase);
    member.env.FailFromNthCall(FaultEnv::Op::kAny, calls, absl::InternalError("power cut"));
    if (Bootstrap(member.config, member.env, member.clock).ok()) ++whole;
    member.env.Crash({.files = calls % 3 == 0 ? Unsynced::kSectorsKept : Unsynced::kLost,
                      .names = calls % 2 == 0 ? Unsynced::kLost : Unsynced::kPrefixKept,
                      .seed = static_cast<uint64_t>(calls)});
    SCOPED_TRACE("after " + std::to_string(calls) + " calls");
    ExpectServes(member);
    ASSERT_EQ(*member.env.ReadFile(JoinPath(kKept, "member/snap/db")), database);
    ASSERT_TRUE(member.env.Exists(JoinPath(kKept, JoinPath("member/wal", kSegment))));
    ASSERT_LT(calls, 2000);
  }
}

TEST_F(EtcdDirectoryTest, AKeptFileSurvivesAnInterruptedStartAndIsAdopted) {
  for (int64_t calls = 1, whole = 0; whole < 2; ++calls) {
    SCOPED_TRACE("after " + std::to_string(calls) + " calls");
    MemberHarness member;
    member.config.keep_snap_db = true;
    Leave(member, Database());
    const std::string database = *member.env.ReadFile(kLeftDatabase);
    member.env.FailFromNthCall(FaultEnv::Op::kAny, calls, absl::InternalError("power cut"));
    if (Bootstrap(member.config, member.env, member.clock).ok()) ++whole;
    member.env.Crash({.files = Unsynced::kSectorsKept, .seed = static_cast<uint64_t>(calls)});
    ASSERT_OK(mvcc::boltfile::CheckDatabaseRows(member.env, kLeftDatabase));
    ASSERT_OK(Bootstrap(member.config, member.env, member.clock).status());
    ASSERT_TRUE(HasOwnEtcdDatabase(member.env, DataPaths::Of(member.config)).value());
    ASSERT_EQ(*member.env.ReadFile(JoinPath(kKept, "member/snap/db")), database);
    ASSERT_FALSE(member.env.Exists("/data/member/replaced-store"));
  }
}

// etcd records its storage version and the term only a few seconds after it starts.
TEST_F(EtcdDirectoryTest, AcceptsADatabaseWithoutVersionOrTerm) {
  Buckets database = Database("");
  database["meta"].erase("term");
  Leave(member_, database);
  ExpectServes(member_);
}

TEST_F(EtcdDirectoryTest, OtherReleasesAreRefusedBeforeAnythingChanges) {
  for (const char* const version : {"", "3.0.0", "3.3.0", "3.8.0"}) {
    MemberHarness member;
    Buckets database = Database();
    database["cluster"]["clusterVersion"] = version;
    database["meta"].erase("storageVersion");
    Leave(member, database);
    const auto before = Files(member.env, kMember);
    const Status refused = member.Open();
    EXPECT_CODE(kFailedPrecondition, refused);
    EXPECT_THAT(std::string(refused.message()), HasSubstr("directories of etcd 3.4 to 3.7"));
    EXPECT_EQ(Files(member.env, kMember), before);
  }
}

TEST_F(EtcdDirectoryTest, AnIoErrorDoesNotSkipTheReleaseCheck) {
  Leave(member_, Database("3.8.0"));
  for (int64_t nth = 1; nth <= 4; ++nth) {
    member_.env.Inject({.op = FaultEnv::Op::kInspect, .nth = nth, .path_part = kLeftDatabase});
    ASSERT_FALSE(member_.Open().ok()) << "call " << nth << " failed";
    member_.env.ClearFaults();
  }
}

TEST_F(EtcdDirectoryTest, RejectsADatabaseThatTheWalDoesNotCover) {
  for (const uint64_t index : {5, 900}) {
    MemberHarness member;
    Buckets database = Database();
    database["meta"]["consistent_index"] = RowNumber(index);
    Leave(member, database);
    const Status refused = member.Open();
    EXPECT_CODE(kFailedPrecondition, refused);
    EXPECT_THAT(std::string(refused.message()), HasSubstr("does not contain that entry"));
    EXPECT_TRUE(member.env.Exists(kLeftDatabase));
    EXPECT_FALSE(member.env.Exists(std::string(kMember) + "/STORE"));
  }
}

}  // namespace
}  // namespace kvorum::server
