#include "features/audit/writer.h"

#include <set>

#include "features/audit/startup_gap.h"
#include "tests/features/audit/log_fixture.h"

namespace kvorum::audit {
namespace {

class AuditWriterTest : public LogFixture {
 protected:
  void StepAfterSyncInterval() {
    clock_.Advance(Writer::kSyncInterval);
    while (writer_->Step(server::Wait::kNo)) {
    }
  }
  void ExpectOneGap(const std::string& reason, int first, int last, int lost) {
    auto gaps = RecordsOf(env_, "gap");
    ASSERT_EQ(gaps.size(), 1u);
    EXPECT_EQ(gaps[0]["reason"], reason);
    EXPECT_EQ(gaps[0]["first_revision"], first);
    EXPECT_EQ(gaps[0]["last_revision"], last);
    EXPECT_EQ(gaps[0]["lost"], lost);
  }
};

TEST_F(AuditWriterTest, ALineIsDurableAfterTheSyncInterval) {
  clock_.Advance(std::chrono::microseconds(1'000'042));
  ASSERT_OK(Write(PutRecord("k", 2)));
  StepAfterSyncInterval();
  EXPECT_EQ(env_.DurableContents(kLogPath).value_or(""),
            R"({"time":"2024-01-01T00:00:01.000042Z","type":"change","method":"Put","revision":2,)"
            R"("keys":[{"op":"put","key":"k"}]})"
            "\n");
}

TEST_F(AuditWriterTest, AFullDiskLeavesOneGapWithoutFurtherRecords) {
  FillAuditDisk(env_);
  for (int revision = 2; revision <= 4; ++revision) {
    EXPECT_FALSE(Write(PutRecord("k", revision)).ok());
  }
  StepAfterSyncInterval();
  env_.ClearFaults();
  StepAfterSyncInterval();
  ExpectOneGap("write error", 2, 4, 3);
}

TEST_F(AuditWriterTest, APartialWriteLeavesNoPartialLine) {
  ASSERT_OK(Write(PutRecord("k", 2)));
  const std::string before = *env_.ReadFile(kLogPath);
  env_.Inject({.op = FaultEnv::Op::kWrite, .half_written = true});
  EXPECT_FALSE(Write(PutRecord("k", 3)).ok());
  EXPECT_EQ(*env_.ReadFile(kLogPath), before);
}

TEST_F(AuditWriterTest, AFailedSyncPutsTheUnsyncedRecordsInAGap) {
  ASSERT_OK(Write(PutRecord("k", 2)));
  ASSERT_OK(Write(PutRecord("k", 3)));
  env_.Inject({.op = FaultEnv::Op::kSync});
  StepAfterSyncInterval();
  StepAfterSyncInterval();
  ExpectOneGap("write error", 2, 3, 2);
}

TEST_F(AuditWriterTest, DenialsOverflowBeforeChanges) {
  for (int i = 0; i < 2000; ++i) {
    writer_->Append({.type = "denied", .revision = Revision(5)}, Writer::Priority::kLow);
  }
  ASSERT_OK(Write(PutRecord("k", 6)));
  EXPECT_EQ(RecordsOf(env_, "change").size(), 1u);
  ExpectOneGap("overflow", 5, 5, 2000 - static_cast<int>(RecordsOf(env_, "denied").size()));
}

TEST_F(AuditWriterTest, AnOverflowGapSurvivesAFailedBatch) {
  for (int revision = 1; revision < 2000; ++revision) writer_->Append(PutRecord("k", revision));
  env_.Inject({.op = FaultEnv::Op::kWrite});
  EXPECT_FALSE(Write(PutRecord("k", 2000)).ok());
  StepAfterSyncInterval();
  int lost = 0;
  for (auto& gap : RecordsOf(env_, "gap")) lost += gap["lost"].get<int>();
  EXPECT_EQ(lost, 2000);
}

TEST_F(AuditWriterTest, DenialsDoNotCauseIntentsToBeRejected) {
  for (int i = 0; i < 2000; ++i) writer_->Append({.type = "denied"}, Writer::Priority::kLow);
  int accepted = 0;
  while (accepted < 100 && writer_->AppendDurably({.type = "intent"}, 4096, [](bool) {}))
    ++accepted;
  EXPECT_GT(accepted, 0);
  EXPECT_LE(accepted * size_t{4096}, kTestQueueBytes);
}

TEST_F(AuditWriterTest, RotationRemovesOnlyItsOwnOldestFiles) {
  options_.max_bytes = 1;
  options_.max_files = 2;
  ASSERT_OK(env_.CreateDirs("/logs"));
  ASSERT_OK(env_.WriteFile("/logs/audit.log.1", "foreign"));
  for (int revision = 1; revision <= 5; ++revision) {
    ASSERT_OK(Write(PutRecord("k", revision)));
    Reopen();
  }
  EXPECT_THAT(*env_.List("/logs"), ::testing::ElementsAre("audit.log", "audit.log.000003",
                                                          "audit.log.000004", "audit.log.1"));
}

TEST_F(AuditWriterTest, ARemovedFileIsCreatedAgain) {
  ASSERT_OK(Write(PutRecord("k", 2)));
  ASSERT_OK(env_.RemoveFile(kLogPath));
  ASSERT_OK(Write(PutRecord("k", 3)));
  EXPECT_EQ(RecordsOf(env_, "change").size(), 1u);
}

TEST_F(AuditWriterTest, EveryLineThatAPowerCutLosesIsInTheStartupGap) {
  constexpr int64_t kSynced = 10;
  constexpr int64_t kLast = 80;
  int holes = 0;
  for (uint64_t seed = 0; seed < 20; ++seed) {
    ASSERT_OK(env_.RemoveAll("/logs"));
    for (int64_t revision = 1; revision <= kLast; ++revision) {
      ASSERT_OK(Write(PutRecord("k", revision)));
      if (revision == kSynced) StepAfterSyncInterval();
    }
    env_.Crash({.files = Unsynced::kSectorsKept, .seed = seed});
    Reopen();
    ASSERT_OK_AND_ASSIGN(const auto found, FindStartupGap(env_, kLogPath, Index(0), WallTime()));
    ASSERT_TRUE(found);
    std::set<int64_t> kept;
    for (auto& change : RecordsOf(env_, "change")) kept.insert(change["revision"].get<int64_t>());
    int64_t missing = 1;
    while (kept.contains(missing)) ++missing;
    holes += missing < *kept.rbegin();
    EXPECT_LE(found->gap.first_revision.value(), missing) << seed;
    EXPECT_GE(found->gap.first_revision.value(), kSynced) << seed;
    ASSERT_OK(Write({.type = "start"}));
    EXPECT_EQ(RecordsOf(env_, "start").size(), 1u) << "a torn line must not damage the next one";
  }
  EXPECT_GT(holes, 0);
}

}  // namespace
}  // namespace kvorum::audit
