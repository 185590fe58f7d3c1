#include "features/backup/restore/restore.h"

#include <atomic>
#include <map>

#include "base/sha256.h"
#include "tests/features/backup/restore/restore_fixture.h"

namespace kvorum::backup {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class PointRestoreTest : public BackupFixture {
 protected:
  StatusOr<Restored> RestoreTo(const RestorePoint& point) {
    RestoreRequest request = NewRequest();
    request.point = point;
    return RestoreWith(request);
  }
  StatusOr<Restored> RestoreWith(RestoreRequest request) {
    env_.RemoveFile("/out.db").IgnoreError();
    request.output = "/out.db";
    StatusOr<Restored> restored = Restore(request);
    EXPECT_EQ(env_.List("/").value(), std::vector<std::string>(restored.ok() ? 1 : 0, "out.db"));
    return restored;
  }
  // Returns the restored index, or 0 after a failure.
  uint64_t IndexAt(const RestorePoint& point) {
    const StatusOr<Restored> restored = RestoreTo(point);
    EXPECT_OK(restored);
    return restored.ok() ? restored->index.value() : 0;
  }
  // Returns true if the output is `database` followed by its hash.
  bool OutputIs(const std::string& database) {
    Sha256 sum;
    sum.Update(database);
    return env_.ReadFile("/out.db").value_or("") == database + sum.Finish();
  }
  // Backs up the entries up to 10, and from 20 to 30.
  void UploadTwoChains() {
    member_.PutUntil(5);
    member_.UploadBase();
    member_.PutUntil(20);
    member_.UploadBase();
    member_.PutUntil(30);
    member_.UploadSegment(3, 10);
    member_.UploadSegment(18, 30);
  }
  static RestorePoint AtSecond(uint64_t second) { return {.time = RecordedMember::TimeOf(second)}; }
};

TEST_F(PointRestoreTest, EveryIndexAndRevisionEqualsTheMembersState) {
  keys_ = KeyRing::Parse(std::string(64, 'a')).value();
  std::map<uint64_t, std::string> by_index;
  std::map<int64_t, uint64_t> creators;
  const auto record = [&] {
    member_.FinishCompactions();
    by_index[member_.index()] = member_.Export();
    creators.try_emplace(member_.revision(), member_.index());
  };
  member_.UploadBase();
  record();
  for (const char* const request : {
           "cluster_version_set { ver: '3.7.0' }",
           "lease_grant { ID: 7 TTL: 600 }",
           "put { key: 'leased' value: '1' lease: 7 }",
           "lease_checkpoint { checkpoints { ID: 7 remaining_TTL: 300 } }",
           "put { key: 'a' value: '1' }",
           "put { key: 'a' value: '2' }",
           "alarm { action: ACTIVATE memberID: 1 alarm: NOSPACE }",
           "put { key: 'refused' value: 'no space' }",
           "alarm { action: DEACTIVATE memberID: 1 alarm: NOSPACE }",
           "compaction { revision: 4 }",
           "lease_revoke { ID: 7 }",
           "downgrade_info_set { enabled: true ver: '3.6.0' }",
           "cluster_version_set { ver: '3.6.0' }",
           "auth_user_add { name: 'root' hashedPassword: 'aGFzaA==' }",
           "auth_user_add { name: 'guest' hashedPassword: 'aGFzaA==' }",
           "auth_user_grant_role { user: 'root' role: 'root' }",
           "auth_enable {}",
           "authenticate { name: 'guest' simple_token: 'abcdefghijklmnop' }",
           "header { username: 'guest' } put { key: 'refused' value: 'no permission' }",
           "header { username: 'root' } delete_range { key: 'a' }",
           "compaction { revision: 6 }",
       }) {
    member_.Apply(request);
    record();
    if (member_.index() == 12) member_.UploadBase();
  }
  ASSERT_EQ(member_.revision(), 6);
  member_.StartTerm();
  member_.ChangeMember(raftpb::ConfChangeAddNode, 2);
  member_.ChangeMember(raftpb::ConfChangeRemoveNode, 1);
  record();
  member_.UploadSegment(1, 9);
  member_.UploadSegment(7, member_.index());

  for (const auto& [index, database] : by_index) {
    EXPECT_EQ(IndexAt({.index = Index(index)}), index);
    EXPECT_TRUE(OutputIs(database)) << index;
  }
  for (const auto& [revision, index] : creators) {
    EXPECT_EQ(IndexAt({.revision = Revision(revision)}), index);
    EXPECT_TRUE(OutputIs(by_index[index])) << revision;
  }
  EXPECT_EQ(IndexAt({}), member_.index());
  EXPECT_THAT(warnings_, IsEmpty());
}

TEST_F(PointRestoreTest, FinishesTheCompactionOfABaseSnapshot) {
  member_.PutUntil(30);
  member_.Apply("compaction { revision: 25 }");
  member_.UploadBase();
  const std::string unfinished = member_.Export();
  member_.FinishCompactions();
  ASSERT_NE(member_.Export(), unfinished);
  EXPECT_EQ(IndexAt({}), 31);
  EXPECT_TRUE(OutputIs(member_.Export()));
}

TEST_F(PointRestoreTest, ReplaysManyBatchesWithAndWithoutParallelReads) {
  member_.UploadBase();
  for (int i = 1; i <= 300; ++i) {
    member_.Apply(StrCat("put { key: 'k", i % 7, "' value: '", std::string(10'000, 'v'), "' }"));
    if (i % 70 == 0) member_.Apply(StrCat("compaction { revision: ", i - 5, " }"));
    member_.UploadSegment(std::max<uint64_t>(member_.index(), 3) - 2, member_.index());
  }
  member_.FinishCompactions();
  for (const size_t reads : {1, 8}) {
    RestoreRequest request = NewRequest();
    request.parallel_reads = reads;
    ASSERT_OK(RestoreWith(request));
    EXPECT_TRUE(OutputIs(member_.Export()));
  }
}

TEST_F(PointRestoreTest, ReadsOnlyAFewSegmentsAhead) {
  member_.UploadBase();
  member_.PutUntil(100);
  for (uint64_t index = 2; index <= 100; ++index) member_.UploadSegment(index, index);
  auto bucket = std::make_shared<MemoryBucket>();
  const auto objects = store_.bucket().Objects();
  {
    absl::MutexLock lock(&bucket->mutex);
    bucket->objects = objects;
  }
  std::atomic<int> reads = 0;
  MemoryObjectStore counted(bucket, [&](MemoryObjectStore::Call call, const std::string& name) {
    if (call == MemoryObjectStore::Call::kRead && name.find("/log/") != std::string::npos) ++reads;
    return absl::OkStatus();
  });
  RestoreRequest request = NewRequest();
  request.store = &counted;
  request.point.revision = Revision(11);
  request.parallel_reads = 4;
  ASSERT_OK(RestoreWith(request));
  EXPECT_EQ(reads.exchange(0), 10 + 4);
  request.memory_limit_bytes = 64 << 20;
  ASSERT_OK(RestoreWith(request));
  EXPECT_EQ(reads, 10 + 2);
}

TEST_F(PointRestoreTest, ConflictNamesBothSegmentsEvenIfTheFirstReachesThePoint) {
  member_.UploadBase();
  member_.PutUntil(20);
  const std::string first = member_.UploadSegment(2, 20);
  member_.entry(8).entry.data = member_.entry(9).entry.data;
  const std::string second = member_.UploadSegment(6, 12);
  EXPECT_THAT(RestoreTo({.revision = Revision(8)}),
              AllOf(FailsWith(first), FailsWith(second), FailsWith("differ in entry 8")));
}

TEST_F(PointRestoreTest, SegmentOfAnotherHistoryConflictsWithTheBaseSnapshot) {
  member_.PutUntil(5);
  const std::string base = member_.UploadBase();
  member_.PutUntil(6);
  member_.entry(5).entry.term = member_.entry(6).entry.term = Term(9);
  const std::string segment = member_.UploadSegment(5, 6);
  EXPECT_THAT(RestoreTo({}), AllOf(FailsWith(base), FailsWith(segment)));
}

TEST_F(PointRestoreTest, DamagedSegmentIsSkippedOnlyIfOthersHoldItsEntries) {
  member_.UploadBase();
  member_.PutUntil(20);
  const std::string damaged = member_.UploadSegment(2, 15);
  Damage(damaged);
  member_.UploadSegment(2, 9);
  member_.UploadSegment(11, 20);
  EXPECT_THAT(RestoreTo({}), FailsWith(damaged));
  member_.UploadSegment(10, 10);
  EXPECT_EQ(IndexAt({}), 20);
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr(damaged)));
  EXPECT_TRUE(OutputIs(member_.Export()));
}

TEST_F(PointRestoreTest, DamagedBaseSnapshotIsReplacedOnlyByOneOfTheSameChain) {
  member_.UploadBase();
  member_.PutUntil(10);
  const std::string damaged = member_.UploadBase();
  Damage(damaged);
  member_.PutUntil(20);
  member_.UploadSegment(2, 8);
  member_.UploadSegment(10, 20);
  EXPECT_THAT(RestoreTo({}), FailsWith(damaged));
  member_.UploadSegment(9, 9);
  EXPECT_EQ(IndexAt({}), 20);
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr(damaged)));
  EXPECT_TRUE(OutputIs(member_.Export()));
}

TEST_F(PointRestoreTest, BaseSnapshotMustMatchItsName) {
  EXPECT_THAT(RestoreTo({}), FailsWith("has no base snapshot"));
  member_.PutUntil(5);
  BaseName name = member_.NextBaseName();
  name.revision = Revision(4);
  member_.Upload(name.Path(member_.timeline()), member_.Export());
  EXPECT_THAT(RestoreTo({}), FailsWith("holds index 5 and revision 5, but its name says 5 and 4"));
  name = member_.NextBaseName();
  name.index = Index(6);
  member_.Upload(name.Path(member_.timeline()), member_.Export());
  EXPECT_THAT(RestoreTo({}), FailsWith("but its name says 6 and 5"));
  name.index = Index(7);
  const std::string garbage = member_.Upload(name.Path(member_.timeline()), "not a database");
  EXPECT_THAT(RestoreTo({}), AllOf(FailsWith(garbage), FailsWith("DATA_LOSS")));
}

TEST_F(PointRestoreTest, LatestStateFailsIfSegmentsFollowMissingEntries) {
  member_.UploadBase();
  member_.PutUntil(30);
  member_.UploadSegment(2, 10);
  member_.UploadSegment(21, 30);
  member_.UploadGap(15, 20, "partial");
  EXPECT_THAT(RestoreTo({}), AllOf(FailsWith("entries 11 to 20"), FailsWith("objects were lost"),
                                   FailsWith("--to-revision 10 ")));
  member_.UploadGap(11, 14, "the WAL was purged");
  EXPECT_THAT(RestoreTo({}), FailsWith("never uploaded (gap record: \"the WAL was purged\")"));
  EXPECT_THAT(RestoreTo(AtSecond(99)), FailsWith("entries 11 to 20"));
  EXPECT_EQ(IndexAt({.revision = Revision(10)}), 10);
  member_.UploadSegment(11, 20);
  EXPECT_EQ(IndexAt({}), 30);
  EXPECT_THAT(warnings_, IsEmpty());
}

TEST_F(PointRestoreTest, GapRecordAtTheEndIsAWarning) {
  member_.UploadBase();
  member_.UploadGap(2, 9, "purged");
  EXPECT_EQ(IndexAt({}), 1);
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr("entries 2 to 9")));
}

TEST_F(PointRestoreTest, RevisionMustLieInAChain) {
  UploadTwoChains();
  EXPECT_THAT(RestoreTo({.revision = Revision(4)}), FailsWith("oldest base snapshot"));
  EXPECT_THAT(RestoreTo({.revision = Revision(11)}), FailsWith("entries 11 to 17"));
  EXPECT_THAT(RestoreTo({.revision = Revision(19)}), FailsWith("OUT_OF_RANGE"));
  EXPECT_THAT(RestoreTo({.revision = Revision(31)}), FailsWith("ends at index 30, revision 30"));
  EXPECT_THAT(RestoreTo({.index = Index(11)}), FailsWith("entries 11 to 17"));
  for (const int64_t revision : {5, 20}) {
    EXPECT_EQ(IndexAt({.revision = Revision(revision)}), revision);
    EXPECT_THAT(warnings_, ElementsAre(HasSubstr("comes from a base snapshot")));
  }
}

TEST_F(PointRestoreTest, RevisionInASegmentsNameIsOnlyALowerBound) {
  member_.UploadBase();
  member_.PutUntil(10);
  member_.StartTerm();
  member_.UploadSegment(2, 11, /*revision_lag=*/6);
  EXPECT_EQ(IndexAt({.revision = Revision(10)}), 10);
  EXPECT_THAT(RestoreTo({.revision = Revision(11)}), FailsWith("ends at index 11, revision 10"));
}

TEST_F(PointRestoreTest, TimeMustLieInAChainOrAfterTheEnd) {
  UploadTwoChains();
  EXPECT_THAT(RestoreTo(AtSecond(4)), FailsWith("oldest base snapshot"));
  for (const uint64_t second : {5, 7, 10, 20, 30}) EXPECT_EQ(IndexAt(AtSecond(second)), second);
  EXPECT_EQ(IndexAt({.time = RecordedMember::TimeOf(8) - std::chrono::milliseconds(1)}), 7);
  EXPECT_THAT(RestoreTo(AtSecond(11)), FailsWith("entries 11 to 17"));
  EXPECT_THAT(RestoreTo(AtSecond(19)), FailsWith("OUT_OF_RANGE"));
  EXPECT_EQ(IndexAt(AtSecond(1000)), 30);
}

TEST_F(PointRestoreTest, TimesNeverDecreaseAndTheEarliestCopyCounts) {
  member_.UploadBase();
  member_.PutUntil(12);
  member_.UploadSegment(3, 10);
  for (const uint64_t index : {11, 12}) member_.entry(index).time = RecordedMember::TimeOf(4);
  member_.UploadSegment(11, 12);
  member_.UploadSegment(2, 2);
  for (uint64_t index = 2; index <= 6; ++index) {
    member_.entry(index).time = RecordedMember::TimeOf(9);
  }
  member_.UploadSegment(2, 6);
  EXPECT_EQ(IndexAt(AtSecond(5)), 5);
  ASSERT_OK_AND_ASSIGN(const Restored end, RestoreTo(AtSecond(10)));
  EXPECT_EQ(end.index, Index(12));
  EXPECT_EQ(end.time, RecordedMember::TimeOf(10));
}

TEST_F(PointRestoreTest, EntryOnWhichAMemberWouldExitIsAnError) {
  member_.UploadBase();
  member_.PutUntil(2);
  etcdserverpb::InternalRaftRequest unknown;
  unknown.mutable_header()->set_id(1);
  etcdserverpb::InternalRaftRequest headless;
  headless.mutable_put()->set_key("k");
  etcdserverpb::InternalRaftRequest newer = unknown;
  newer.mutable_cluster_version_set()->set_ver("9.0.0");
  raftpb::ConfChange without_context;
  without_context.set_node_id(2);
  for (const auto& [type, data] : std::vector<std::pair<EntryType, std::string>>{
           {EntryType::kNormal, "\xff\xff"},
           {EntryType::kNormal, unknown.SerializeAsString()},
           {EntryType::kNormal, headless.SerializeAsString()},
           {EntryType::kNormal, newer.SerializeAsString()},
           {EntryType::kConfChange, "\xff\xff"},
           {EntryType::kConfChange, without_context.SerializeAsString()},
           {EntryType::kConfChangeV2, ""}}) {
    member_.entry(2).entry.type = type;
    member_.entry(2).entry.data = SharedBytes(data);
    const std::string segment = member_.UploadSegment(2, 2);
    EXPECT_THAT(RestoreTo({}), FailsWith(segment));
    ASSERT_OK(store_.Delete(segment));
  }
}

TEST_F(PointRestoreTest, StartsFromTheRequestedBaseSnapshot) {
  const BaseName base = member_.NextBaseName();
  member_.Upload(base.Path(member_.timeline()), member_.Export());
  member_.PutUntil(5);
  member_.UploadBase();
  member_.UploadSegment(2, 5);
  RestoreRequest request = NewRequest();
  request.base = base;
  ASSERT_OK_AND_ASSIGN(const Restored end, RestoreWith(request));
  EXPECT_EQ(end.base, base);
  EXPECT_EQ(end.index, Index(5));
}

TEST_F(PointRestoreTest, CancellationInEachPhaseLeavesNoFile) {
  UploadTwoChains();
  using enum RestoreProgress::Phase;
  for (const auto phase : {kDownload, kImport, kReplay, kExport}) {
    RestoreRequest request = NewRequest();
    request.on_progress = [phase](const RestoreProgress& progress) {
      return progress.phase == phase ? absl::CancelledError("stop") : absl::OkStatus();
    };
    EXPECT_CODE(kCancelled, RestoreWith(request));
  }
}

TEST_F(PointRestoreTest, AnImportCanBeCancelledAfterItsStart) {
  UploadTwoChains();
  RestoreRequest request = NewRequest();
  int reports = 0;
  request.on_progress = [&reports](const RestoreProgress& progress) {
    reports += progress.phase == RestoreProgress::Phase::kImport ? 1 : 0;
    return reports == 2 ? absl::CancelledError("stop") : absl::OkStatus();
  };
  EXPECT_CODE(kCancelled, RestoreWith(request));
}

TEST_F(PointRestoreTest, NeverReplacesExistingFiles) {
  member_.UploadBase();
  RestoreRequest request = NewRequest();
  request.output = "/out.db";
  // The first attempt finds the file only at its end.
  request.on_progress = [this](const RestoreProgress&) { return env_.WriteFile("/out.db", "old"); };
  EXPECT_CODE(kAlreadyExists, Restore(request));
  request.on_progress = [](const RestoreProgress&) { return absl::InternalError("began to work"); };
  EXPECT_CODE(kAlreadyExists, Restore(request));
  EXPECT_EQ(env_.ReadFile("/out.db").value(), "old");

  ASSERT_OK(env_.CreateDir("/work"));
  EXPECT_CODE(kAlreadyExists, Restore(NewRequest()));
  EXPECT_THAT(env_.List("/").value(), ElementsAre("out.db", "work"));
}

TEST_F(PointRestoreTest, UsesTheMembersMinimumLeaseTtlAndLearnerLimit) {
  for (const auto& [election_ms, learners] : {std::pair(500, 0), {1000, 1}, {10'000, 2}}) {
    server::Config config;
    config.election_timeout_ms = election_ms;
    config.max_learners = learners;
    RecordedMember member(store_, keys_, /*timeline_number=*/election_ms, config);
    member.Apply("cluster_version_set { ver: '3.7.0' }");
    member.Apply("lease_grant { ID: 1 TTL: 1 }");
    member.UploadBase();
    member.Apply("lease_checkpoint { checkpoints { ID: 1 remaining_TTL: 1 } }");
    member.Apply("lease_grant { ID: 2 TTL: 1 }");
    member.Apply("lease_grant { ID: 3 TTL: 60 }");
    for (const uint64_t id : {2, 3, 4}) member.ChangeMember(raftpb::ConfChangeAddLearnerNode, id);
    member.UploadSegment(1, member.index());
    RestoreRequest request = NewRequest();
    request.timeline = member.timeline();
    ASSERT_OK(RestoreWith(request));
    EXPECT_TRUE(OutputIs(member.Export())) << election_ms;
  }
}

TEST_F(PointRestoreTest, WarnsIfTheNewestHashDoesNotMatch) {
  member_.UploadBase();
  member_.PutUntil(10);
  member_.UploadHash(member_.Hash(4));
  const std::string hash = member_.UploadHash(member_.Hash(8));
  member_.entry(6).entry.data = member_.entry(7).entry.data;
  member_.UploadSegment(2, 10);
  ASSERT_OK_AND_ASSIGN(const Restored early, RestoreTo({.revision = Revision(5)}));
  EXPECT_EQ(early.hashes_checked, 1);
  EXPECT_THAT(warnings_, IsEmpty());
  EXPECT_EQ(IndexAt({}), 10);
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr("hash mismatch at revision 8")));
  Damage(hash);
  EXPECT_EQ(IndexAt({}), 10);
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr(hash + " was modified")));
}

TEST_F(PointRestoreTest, WarnsIfAHashProvesThatTheResultIsTooOld) {
  member_.UploadBase();
  member_.PutUntil(20);
  member_.UploadHash(member_.Hash());
  member_.UploadSegment(2, 10);
  for (const RestorePoint& point : {RestorePoint(), AtSecond(20), {.index = Index(10)}}) {
    EXPECT_EQ(IndexAt(point), 10);
    EXPECT_THAT(warnings_, ElementsAre(HasSubstr("had reached revision 20")));
  }
  for (const RestorePoint& point : {AtSecond(9), {.index = Index(9)}, {.revision = Revision(9)}}) {
    EXPECT_EQ(IndexAt(point), 9);
    EXPECT_THAT(warnings_, IsEmpty());
  }
  // A member whose clock is ahead uploads the rest.
  member_.entry(11).time = RecordedMember::TimeOf(1000);
  member_.UploadSegment(11, 20);
  EXPECT_EQ(IndexAt(AtSecond(30)), 10);
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr("had reached revision 20")));
}

TEST_F(PointRestoreTest, DamagedSegmentLeavesTheRevisionsAroundItRestorable) {
  member_.UploadBase();
  member_.PutUntil(20);
  member_.UploadSegment(2, 10);
  const std::string damaged = member_.UploadSegment(11, 20);
  Damage(damaged);
  EXPECT_THAT(RestoreTo({}), AllOf(FailsWith(damaged), FailsWith("revision 10 is the last")));
  EXPECT_EQ(IndexAt({.revision = Revision(10)}), 10);
  member_.UploadBase();
  EXPECT_EQ(IndexAt({.revision = Revision(20)}), 20);
  EXPECT_THAT(warnings_, ::testing::Contains(HasSubstr(damaged)));
  EXPECT_TRUE(OutputIs(member_.Export()));
}

}  // namespace
}  // namespace kvorum::backup
