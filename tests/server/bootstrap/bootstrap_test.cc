#include "server/bootstrap/bootstrap.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "mvcc/backend/directory/store_dir.h"
#include "mvcc/backend/schema.h"
#include "tests/server/member_harness.h"
#include "tests/server/torn_wal.h"
#include "wal/snap/snapshotter.h"

namespace kvorum::server {
namespace {

class BootstrapTest : public ::testing::Test {
 protected:
  StatusOr<Recovered> Boot() { return Bootstrap(member_.config, member_.env, member_.clock); }
  std::string ErrorText() { return std::string(Boot().status().message()); }
  Config& config() { return member_.config; }

  MemberHarness member_;
};

TEST_F(BootstrapTest, NewMemberConsistsOnlyOfItsWal) {
  const auto recovered = Boot();
  ASSERT_OK(recovered);
  EXPECT_EQ(HexId(recovered->identity.member), "8e9e05c52164694d");
  EXPECT_EQ(recovered->written, (HardState{.term = Term(1), .commit = Index(1)}));
  EXPECT_EQ(recovered->applied, Index(0));
  EXPECT_EQ(recovered->storage->LastIndex(), Index(1));
  const auto entries = recovered->storage->Entries(Index(1), Index(2), 1 << 20);
  ASSERT_TRUE(entries.has_value());
  EXPECT_EQ((*entries)[0].type, EntryType::kConfChange);
  raftpb::ConfChange change;
  ASSERT_TRUE(change.ParseFromString(std::string((*entries)[0].data.view())));
  EXPECT_FALSE(change.has_id());
  EXPECT_EQ(change.context(), R"({"id":10276657743932975437,"peerURLs":["http://localhost:2380"],)"
                              R"("name":"default"})");
}

TEST_F(BootstrapTest, JoiningRequiresAPeer) {
  config().initial_cluster_state = "existing";
  EXPECT_EQ(
      ErrorText(),
      "cannot fetch cluster info from peer urls: could not retrieve cluster information from "
      "the given URLs. Start the other members, or see docs/restore.md if none of them has data");
  EXPECT_FALSE(member_.env.Exists("/data/member/wal"));
}

TEST_F(BootstrapTest, ClusterExistsForbidsOnlyANewCluster) {
  config().cluster_exists = true;
  EXPECT_THAT(ErrorText(), ::testing::StartsWith("--cluster-exists is set"));
  config().cluster_exists = false;
  ASSERT_OK(Boot());
  config().cluster_exists = true;
  EXPECT_OK(Boot());
}

TEST_F(BootstrapTest, ContradictingSettingsAreRefused) {
  config().name = "other";
  EXPECT_THAT(ErrorText(), ::testing::HasSubstr("couldn't find local name \"other\""));
  config().name = "default";
  config().initial_advertise_peer_urls = {"http://10.0.0.9:2380"};
  EXPECT_THAT(ErrorText(), ::testing::StartsWith(
                               "--initial-cluster has default=http://localhost:2380 but "
                               "missing from --initial-advertise-peer-urls=http://10.0.0.9:2380"));
}

// The initial WAL holds the URLs of all members, and is never rewritten.
TEST_F(BootstrapTest, RejectsAnInvalidUrlOfAnotherMember) {
  config().initial_cluster = "default=http://localhost:2380,b=h2:2380";
  EXPECT_EQ(ErrorText(),
            "error setting up initial cluster: URL scheme must be http, https, unix, or unixs: "
            "h2:2380");
  EXPECT_FALSE(member_.env.Exists("/data/member/wal"));
}

TEST_F(BootstrapTest, InterruptedCreationIsCompletedByTheNextStart) {
  int completed = 0;
  for (int64_t calls = 1; completed < 3; ++calls) {
    MemberHarness member;
    member.env.FailFromNthCall(FaultEnv::Op::kAny, calls, absl::InternalError("power cut"));
    const bool done = Bootstrap(member.config, member.env, member.clock).ok();
    if (done) ++completed;
    member.env.Crash({.names = calls % 2 == 0 ? Unsynced::kLost : Unsynced::kPrefixKept,
                      .seed = static_cast<uint64_t>(calls)});
    const auto again = Bootstrap(member.config, member.env, member.clock);
    ASSERT_OK(again) << "after " << calls << " calls";
    EXPECT_EQ(again->storage->LastIndex(), Index(1));
    ASSERT_LT(calls, 1000);
  }
}

TEST_F(BootstrapTest, TornWriteOfTheInitialMembersIsCompletedByTheNextStart) {
  // The entries are ordered by member ID, and that of the member with the long name is not first.
  config().initial_cluster = "default=http://localhost:2380,b=http://10.0.0.2:2380," +
                             ValueToTear() + "=http://10.0.0.3:2380";
  const auto plan = PlanCluster(config(), {.clock = &member_.clock});
  ASSERT_OK(plan);
  ASSERT_NE(plan->members.front().name, ValueToTear());
  ASSERT_OK(CreateMemberLog(config(), member_.env, member_.clock, *plan));
  ASSERT_NO_FATAL_FAILURE(TearWal(member_.env, "/data/member/wal"));

  const auto recovered = Boot();
  ASSERT_OK(recovered);
  EXPECT_EQ(recovered->written, (HardState{.term = Term(1), .commit = Index(3)}));
  EXPECT_EQ(recovered->storage->LastIndex(), Index(3));
}

TEST_F(BootstrapTest, SupportsASeparateWalDirectory) {
  config().wal_dir = "/disks/fast/log";
  member_.OpenAndWaitReady();
  EXPECT_EQ(member_.Put("a", "1"), Error::kOk);
  member_.Crash();
  EXPECT_FALSE(member_.env.Exists("/data/member/wal"));
  member_.OpenAndWaitReady();
  EXPECT_EQ(member_.Value("a"), "1");
  member_.Stop();
  config().wal_dir.clear();
  EXPECT_THAT(ErrorText(), ::testing::HasSubstr("no WAL segment (*.wal) in /data/member/wal"));
}

TEST_F(BootstrapTest, EmptyDirectoryReportsDataInItsParentOrChild) {
  const auto lines_of_start_on = [this](const std::string& data_dir) {
    config().data_dir = data_dir;
    testing::internal::CaptureStderr();
    EXPECT_OK(Boot());
    return testing::internal::GetCapturedStderr();
  };
  const auto names = [](const std::string& dir) {
    return ::testing::HasSubstr("\"found-data-dirs\":[\"" + dir + "\"]");
  };
  const auto names_none = ::testing::Not(::testing::HasSubstr("found-data-dirs"));
  EXPECT_THAT(lines_of_start_on("/lib/data"), names_none);
  EXPECT_THAT(lines_of_start_on("/lib/data/"), names_none) << "it has data itself";
  EXPECT_THAT(lines_of_start_on("/lib"), names("/lib/data"));
  EXPECT_THAT(lines_of_start_on("/lib"), names_none);
  EXPECT_THAT(lines_of_start_on("/lib/other/"), names("/lib"));
  EXPECT_THAT(lines_of_start_on("/elsewhere"), names_none);
}

TEST_F(BootstrapTest, InitialClusterIsIgnoredFromTheSecondStartOn) {
  ASSERT_OK(Boot());
  config().initial_cluster = "x=http://x:1";
  config().initial_cluster_state = "existing";
  ASSERT_OK(Boot());
}

TEST_F(BootstrapTest, EveryStartOnAFullDiskReportsTheMissingSpace) {
  member_.OpenAndWaitReady();
  ASSERT_EQ(member_.Put("a", "1"), Error::kOk);
  member_.Stop();
  // Preallocated for the WAL, which uses little of it.
  const uint64_t tail_bytes = wal::kSegmentBytes;
  const uint64_t used = member_.env.UsedBytes() - tail_bytes;
  for (const uint64_t free : {0, 1000, 10'000, 100'000, 1'000'000}) {
    member_.env.SetDiskBytes(used + free);
    for (int start = 0; start < 3; ++start) {
      const Status status = Boot().status();
      EXPECT_CODE(kResourceExhausted, status) << free;
      EXPECT_THAT(std::string(status.message()),
                  ::testing::MatchesRegex("cannot open the RocksDB backend: not enough disk space "
                                          "in /data/member \\([0-9]+ bytes are free, 1048576 are "
                                          "needed\\)\\. Free disk space.*"));
    }
  }
  // If there is enough disk space for the backend, the WAL keeps its preallocated space.
  member_.env.SetDiskBytes(used + tail_bytes + 1'500'000);
  member_.OpenAndWaitReady();
  EXPECT_LT(member_.env.FreeBytes("/data").value(), 1'500'000u);
  member_.Stop();
  member_.env.SetDiskBytes(used + 4'000'000);
  member_.OpenAndWaitReady();
  EXPECT_EQ(member_.Value("a"), "1");
}

TEST_F(BootstrapTest, RejectsADatabaseWithoutAWal) {
  member_.OpenAndWaitReady();
  member_.Stop();
  ASSERT_OK(member_.env.RemoveAll("/data/member/wal"));
  EXPECT_THAT(ErrorText(), ::testing::HasSubstr("no WAL segment"));
}

TEST_F(BootstrapTest, StoreOfAnotherMemberIsRefused) {
  member_.OpenAndWaitReady();
  member_.Stop();
  ASSERT_OK(member_.env.RemoveAll("/data/member/wal"));
  ASSERT_OK(wal::Wal::Create(member_.env, "/data/member/wal",
                             {.node = MemberId(7), .cluster = ClusterId(8)}));
  config().initial_cluster = "default=http://localhost:2380";
  EXPECT_FALSE(Boot().ok());
}

TEST_F(BootstrapTest, RebuildsALostStoreFromACompleteWal) {
  member_.OpenAndWaitReady();
  EXPECT_EQ(member_.Put("a", "1"), Error::kOk);
  member_.Stop();
  ASSERT_OK(member_.env.RemoveAll("/data/member/store-0"));
  ASSERT_OK(member_.env.RemoveFile("/data/member/STORE"));
  member_.OpenAndWaitReady();
  EXPECT_EQ(member_.Value("a"), "1");
}

TEST_F(BootstrapTest, RejectsAWalThatLacksAppliedEntries) {
  const std::string segment = "/data/member/wal/0000000000000000-0000000000000000.wal";
  config().log_bounds.segment_bytes = 1 << 20;
  member_.OpenAndWaitReady();
  member_.Stop();
  const auto older = member_.env.ReadFile(segment);
  ASSERT_OK(older);
  member_.OpenAndWaitReady();
  EXPECT_EQ(member_.Put("a", "1"), Error::kOk);
  member_.Stop();
  ASSERT_OK(member_.env.WriteFile(segment, *older));
  EXPECT_THAT(ErrorText(), ::testing::HasSubstr("has lost its last segment, or is an older copy"));
}

// The commit index in the WAL can lag behind the backend's applied index.
TEST_F(BootstrapTest, AppliedEntriesCountAsCommitted) {
  member_.OpenAndWaitReady();
  EXPECT_EQ(member_.Put("a", "1"), Error::kOk);
  member_.Stop();
  {
    auto opened = wal::Wal::Open(member_.env, "/data/member/wal", {});
    ASSERT_OK(opened);
    HardState state = opened->replay.hard_state;
    state.commit = Index(1);
    ASSERT_OK(opened->wal->Save(state, {}));
    ASSERT_OK(opened->wal->Close());
  }
  const auto recovered = Boot();
  ASSERT_OK(recovered);
  EXPECT_GT(recovered->applied, Index(1));
  EXPECT_EQ(recovered->storage->initial_hard_state().commit, recovered->applied);
}

class ReleasedLogTest : public BootstrapTest {
 protected:
  // Writes until the member has recorded a snapshot.
  void SetUp() override {
    config().snapshot_count = 10;
    member_.OpenAndWaitReady();
    for (int i = 0; i < 30; ++i) ASSERT_EQ(member_.Put("k", std::to_string(i)), Error::kOk);
    ASSERT_TRUE(member_.StepUntil([this] { return Records() > 1; }));
  }
  size_t Records() {
    const auto records = wal::ValidSnapshotEntries(member_.env, "/data/member/wal");
    EXPECT_OK(records);
    return records->size();
  }
};

TEST_F(ReleasedLogTest, SnapshotFileContainsTheMembers) {
  const auto records = wal::ValidSnapshotEntries(member_.env, "/data/member/wal");
  ASSERT_OK(records);
  const std::string name = wal::snap::SnapName(records->back().term, records->back().index);
  const auto snapshot = wal::snap::ReadSnapFile(member_.env, JoinPath("/data/member/snap", name));
  ASSERT_OK(snapshot);
  EXPECT_EQ(snapshot->metadata().index(), records->back().index.value());
  EXPECT_EQ(snapshot->metadata().conf_state().voters_size(), 1);
  EXPECT_THAT(snapshot->data(), ::testing::HasSubstr("/0/members/8e9e05c52164694d"));
}

TEST_F(ReleasedLogTest, RestartBeginsAtTheSnapshot) {
  member_.Stop();
  const auto recovered = Boot();
  ASSERT_OK(recovered);
  EXPECT_GT(recovered->snapshot_index, Index(0));
  EXPECT_GE(recovered->applied, recovered->snapshot_index);
  EXPECT_EQ(recovered->storage->FirstIndex(), recovered->snapshot_index + 1);
}

TEST_F(ReleasedLogTest, CrashAfterTheSnapshotLosesNothing) {
  member_.Crash();
  member_.OpenAndWaitReady();
  EXPECT_EQ(member_.Value("k"), "29");
  EXPECT_EQ(member_.server->Members().size(), 1u);
}

TEST_F(ReleasedLogTest, DoesNotStartFromAnEarlierSnapshotRecordedLate) {
  member_.Stop();
  const auto records = wal::ValidSnapshotEntries(member_.env, "/data/member/wal");
  ASSERT_OK(records);
  wal::WalSnapshot late = records->back();
  const Index furthest = late.index;
  late.index = Index(furthest.value() - 1);
  {
    auto opened = wal::Wal::Open(member_.env, "/data/member/wal", records->back());
    ASSERT_OK(opened);
    ASSERT_OK(opened->wal->SaveSnapshot(late));
    ASSERT_OK(opened->wal->Close());
  }
  const auto recovered = Boot();
  ASSERT_OK(recovered);
  EXPECT_EQ(recovered->snapshot_index, furthest);
}

TEST_F(ReleasedLogTest, MissingStoreIsRefused) {
  member_.Stop();
  ASSERT_OK(member_.env.RemoveAll("/data/member/store-0"));
  ASSERT_OK(member_.env.RemoveFile("/data/member/STORE"));
  EXPECT_THAT(ErrorText(), ::testing::HasSubstr("database of the backend is missing"));
}

TEST_F(ReleasedLogTest, EmptyStoreIsRebuiltFromACompleteWal) {
  member_.Stop();
  const auto identity = Boot()->identity;
  ASSERT_OK(member_.env.RemoveAll("/data/member/store-0"));
  mvcc::StoreDirOptions options{
      .env = &member_.env, .member_dir = "/data/member", .identity = identity};
  ASSERT_OK(mvcc::CreateStoreDir(options, 0));
  member_.OpenAndWaitReady();
  EXPECT_EQ(member_.Value("k"), "29");
}

// Hash comparisons between members cover this record, even if there are no users yet.
TEST_F(ReleasedLogTest, NewStoreStartsAtTheFirstAuthRevision) {
  member_.Stop();
  const mvcc::StoreDirOptions options{
      .env = &member_.env, .member_dir = "/data/member", .identity = Boot()->identity};
  const auto store = mvcc::CreateStoreDir(options, 1);
  ASSERT_OK(store);
  const auto revision = (*store)->Get(mvcc::Bucket::kAuth, mvcc::kAuthRevisionKey);
  ASSERT_OK(revision);
  EXPECT_EQ(*revision, std::string("\0\0\0\0\0\0\0\1", 8));
}

}  // namespace
}  // namespace kvorum::server
