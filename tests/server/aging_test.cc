// Runs the components that count in days, or whose counters can wrap, on a manual clock.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/log/log.h"
#include "features/audit/log_file.h"
#include "features/audit/options.h"
#include "server/auth/jwt_tokens.h"
#include "server/auth/simple_tokens.h"
#include "server/compaction/auto_compactor.h"
#include "server/lease/lessor.h"
#include "server/stages/job_stage.h"
#include "server/wait/request_id.h"
#include "tests/features/backup/upload/upload_fixture.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"
#include "tests/testing/manual_clock.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::server {
namespace {

using std::chrono::days;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

constexpr Duration kYear = days(365);
// The first second that does not fit a signed 32-bit integer.
constexpr WallTime kJanuary2038{seconds(int64_t{1} << 31)};
// The next time at which the 40 bits of milliseconds in a request ID wrap.
constexpr WallTime kSeptember2039{milliseconds(int64_t{2} << 40)};

class AgingTest : public ::testing::Test {
 protected:
  AgingTest() { CHECK_OK(log::Configure({.level = log::Level::kError})); }

  Duration Age() const { return clock_.Now() - start_; }

  ManualClock clock_;
  const TimePoint start_ = clock_.Now();
};

TEST_F(AgingTest, AutoCompactionKeepsThirtyDaysWithoutDrift) {
  constexpr Duration kRetention = days(30);
  // There is one revision per minute.
  const auto revision = [this] { return Revision(1 + Age() / minutes(1)); };
  int compactions = 0;
  const auto compact = [&](Revision target, const AutoCompactor::OnCompacted& done) {
    const Duration kept = minutes(revision().value() - target.value());
    EXPECT_TRUE(kept >= kRetention && kept <= kRetention + minutes(6)) << Age() / days(1);
    ++compactions;
    done(Error::kOk);
  };
  JobStage stage(clock_);
  stage.Add(AutoCompactor::New({.mode = CompactionMode::kPeriodic, .period = kRetention},
                               {.revision = revision,
                                .leads = [] { return true; },
                                .compact = compact,
                                .times = std::make_shared<RevisionTimes>(clock_, kRetention)}));
  for (; Age() < kYear && !HasFailure(); clock_.Advance(minutes(6))) {
    while (stage.Step(Wait::kNo)) {
    }
  }
  EXPECT_EQ(compactions, (kYear - kRetention) / hours(1));
}

class DiscardingBatch : public mvcc::Batch {
 public:
  void Put(mvcc::Bucket, std::string_view, std::string_view) override {}
  void Delete(mvcc::Bucket, std::string_view) override {}
  StatusOr<std::optional<std::string>> Get(mvcc::Bucket, std::string_view) override {
    return std::nullopt;
  }
  bool empty() const override { return true; }
};

TEST_F(AgingTest, ALeaseOfAYearExpiresOnTimeDespiteWeeklyElections) {
  DiscardingBatch batch;
  Lessor lessor(&clock_, {.checkpoints = true, .persist_checkpoints = [] { return true; }});
  lessor.Promote(Duration(0));
  ASSERT_EQ(lessor.Grant(LeaseId(1), kYear / seconds(1), batch).error, Error::kOk);
  while (lessor.TakeExpired().empty() && Age() < 2 * kYear) {
    clock_.Advance(kLeaseCheckpointInterval);
    for (const RemainingTtl& rest : lessor.TakeCheckpoints()) {
      lessor.Checkpoint(rest.id, rest.remaining_seconds, batch);
    }
    if (Age() % days(7) == Duration(0)) {
      lessor.Demote();
      lessor.Promote(Duration(0));
    }
  }
  EXPECT_EQ(Age(), kYear);
}

TEST_F(AgingTest, ASimpleTokenLastsAsLongAsItIsUsed) {
  SimpleTokens tokens(minutes(5), &clock_);
  std::string token;
  ASSERT_EQ(
      tokens.Assign({.username = "ann"}, "abcdefghijklmnop", Index(uint64_t{1} << 40), &token),
      Error::kOk);
  EXPECT_EQ(tokens.EntryOf(token), Index(uint64_t{1} << 40));
  for (; Age() < kYear; clock_.Advance(minutes(4))) ASSERT_TRUE(tokens.Find(token, 1));
  clock_.Advance(minutes(2));
  EXPECT_FALSE(tokens.Find(token, 1));
}

TEST_F(AgingTest, AJwtTokenExpiresOnTimeAfter2038) {
  const TempDir dir;
  ASSERT_OK(PosixEnv().WriteFile(dir / "secret", std::string(32, 's')));
  ASSERT_OK_AND_ASSIGN(
      const std::unique_ptr<TokenProvider> tokens,
      JwtTokens::New({{"sign-method", "HS256"}, {"priv-key", dir / "secret"}, {"ttl", "2160h"}},
                     &clock_));
  clock_.Advance(kJanuary2038 - days(1) - clock_.WallNow());
  std::string token;
  ASSERT_EQ(tokens->Assign({.username = "ann", .revision = 2}, "", Index(0), &token), Error::kOk);
  clock_.Advance(days(90) - seconds(1));
  EXPECT_TRUE(tokens->Find(token, 2));
  clock_.Advance(seconds(1));
  EXPECT_FALSE(tokens->Find(token, 2));
}

TEST_F(AgingTest, LeaseIdsKeepTheirMemberWhenTheTimeWraps) {
  RequestIdGenerator ids(MemberId(0x1234), kSeptember2039 - milliseconds(1), /*random=*/0);
  std::set<uint64_t> seen;
  for (int i = 0; i < 1000; ++i) seen.insert(static_cast<uint64_t>(ids.NextLeaseId().value()));
  EXPECT_EQ(seen.size(), 1000u);
  EXPECT_EQ(*seen.begin(), 0x1234'0000'0000'0000u);
  EXPECT_EQ(*seen.rbegin(), 0x1234'ffff'ffff'ffffu);
}

TEST_F(AgingTest, TheAuditLogKeepsItsNewestFilesWhenTheirNumbersGainADigit) {
  FaultEnv env;
  ASSERT_OK(env.CreateDir("/audit"));
  const audit::Options options{.path = "/audit/log", .max_bytes = 1, .max_files = 3};
  ASSERT_OK(env.WriteFile(audit::RotatedPath(options.path, 999'997), "old\n"));
  audit::LogFile file(env, options);
  for (int i = 0; i < 5; ++i) ASSERT_OK(file.Append("record\n"));
  EXPECT_THAT(*env.List("/audit"),
              ::testing::UnorderedElementsAre("log", "log.999999", "log.1000000", "log.1000001"));
}

TEST_F(AgingTest, TheApplyHistoryIsBoundedIfAMemberKeepsReceivingSnapshots) {
  backup::ApplyHistory history(clock_, Index(10), Term(2));
  for (uint64_t i = 0; i <= backup::ApplyHistory::kMaxRuns; ++i) {
    history.OnApplied(Index(11 + 10 * i), Revision(1));
    history.OnSnapshot(Index(20 + 10 * i), Term(2));
  }
  EXPECT_EQ(history.RunFrom(Index(11)).value().first, Index(21));
}

using AgingBackupTest = backup::UploadFixture;

TEST_F(AgingBackupTest, RetentionKeepsAWeekAndAConstantNumberOfObjects) {
  CHECK_OK(log::Configure({.level = log::Level::kError}));
  clock_.Advance(kJanuary2038 - days(30) - clock_.WallNow());
  BackUpTenEntries();
  const auto& schedule = a_.target.schedule;
  size_t objects_after_retention = 0;
  for (Duration age(0); age < days(60); age += schedule.base_interval) {
    clock_.Advance(schedule.base_interval);
    RunSeconds(2, all_);
    const size_t objects = bucket_->Objects().size();
    if (age < schedule.retention + days(2)) {
      objects_after_retention = std::max(objects_after_retention, objects);
      continue;
    }
    SCOPED_TRACE(age / days(1));
    ASSERT_LE(objects, objects_after_retention);
    ASSERT_OK_AND_ASSIGN(const auto chains, backup::ListChains(store_, Timelines().at(0)));
    ASSERT_EQ(chains.size(), 1u);
    ASSERT_GE(clock_.WallNow() - chains[0].bases[0].time, schedule.retention);
    ASSERT_GE(chains[0].last + 1, a_.applied);
  }
}

}  // namespace
}  // namespace kvorum::server
