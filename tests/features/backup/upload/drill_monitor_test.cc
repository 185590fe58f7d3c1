#include "features/backup/upload/drill_monitor.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <map>
#include <memory>
#include <string>

#include "base/strings.h"
#include "features/backup/format/envelope.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/manual_clock.h"
#include "tests/testing/memory_object_store.h"

namespace kvorum::backup {
namespace {

using std::chrono::hours;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using State = DrillName::State;
using Call = MemoryObjectStore::Call;

class DrillTest : public ::testing::Test {
 protected:
  DrillTest() {
    target_.keys.Set(keys_);
    target_.store =
        std::make_unique<MemoryObjectStore>(bucket_, [this](Call call, const std::string& name) {
          ++calls_[call];
          if (!denied_.empty() && name.starts_with(denied_)) {
            return absl::PermissionDeniedError("denied");
          }
          return outage_ ? absl::UnavailableError("injected") : Status();
        });
  }

  Timestamp Now() const { return std::chrono::floor<std::chrono::milliseconds>(clock_.WallNow()); }
  // Writes a record as a drill does whose clock is `ahead`.
  void Record(State state, const std::string& error = "", hours ahead = {}) {
    const DrillName name{.time = Now() + ahead,
                         .revision = Revision(state == State::kVerified ? 7 : 0),
                         .state = state};
    ASSERT_OK(AppendDrillRecord(store_, keys_, timeline_, name, error));
    ASSERT_OK(PruneDrillRecords(store_, timeline_));
  }
  BackupStatus After(Duration time = DrillMonitor::kPollInterval) {
    clock_.Advance(time);
    monitor_.Step(clock_.Now());
    BackupStatus status;
    monitor_.Describe(&status);
    return status;
  }
  std::string ErrorAfter(Duration time = DrillMonitor::kPollInterval) {
    return After(time).last_drill.value_or(DrillStatus{.error = "no drill"}).error;
  }
  std::string AddTimeline(hours start, hours end) {
    std::string timeline = NewTimelineName(Now() + start, 1);
    const SegmentName tip{.first = Index(1), .last = Index(1), .time = Now() + end};
    CHECK_OK(WriteObject(store_, {}, tip.Path(timeline), "").status());
    return timeline;
  }

  ManualClock clock_;
  const std::shared_ptr<MemoryBucket> bucket_ = std::make_shared<MemoryBucket>();
  MemoryObjectStore store_{bucket_};
  KeyRing keys_ = KeyRing::Parse(std::string(64, 'a')).value();  // Those of the drill.
  std::string timeline_ = NewTimelineName(Now(), 1);
  std::map<Call, int> calls_;
  bool outage_ = false;
  std::string denied_;  // The member may not access the names with this prefix.
  Target target_;
  Status reported_;
  DrillMonitor monitor_{target_, clock_, [this] { return timeline_; },
                        [this](const Status& status) { reported_ = status; }};
};

TEST(DrillNameTest, ParsesOnlyWhatItWrites) {
  const DrillName name{1, Timestamp(std::chrono::milliseconds(2)), Revision(3), 4, State::kFailed};
  const std::string text =
      "1-0000000000000001-0000000000000002-0000000000000003-0000000000000004-failed";
  EXPECT_EQ(name.Path("t"), "v1/t/drill/" + text);
  EXPECT_EQ(DrillName::Parse(text), name);
  // These set the format, the sign bit of the sequence, the time and the revision, and the state.
  for (const size_t at : {0, 2, 19, 36, 70}) {
    EXPECT_EQ(DrillName::Parse(std::string(text).replace(at, 1, "8")), std::nullopt) << at;
  }
  EXPECT_EQ(DrillName::Parse(""), std::nullopt);
}

TEST_F(DrillTest, ABackupWithoutDrillsHasNothingToReport) {
  AddTimeline(hours(-100), hours(-1));
  for (const hours time : {hours(0), hours(1000)}) {
    const BackupStatus status = After(time);
    EXPECT_FALSE(status.last_drill || status.last_verified_drill);
  }
}

TEST_F(DrillTest, ReportsTheLastResultAndTheLastSuccess) {
  Record(State::kStarted);
  EXPECT_EQ(ErrorAfter(), "no drill");
  Record(State::kVerified);
  EXPECT_EQ(ErrorAfter(hours(1)), "");
  Record(State::kStarted);
  Record(State::kFailed, std::string(5000, 'e'));
  const BackupStatus status = After(hours(2));
  ASSERT_TRUE(status.last_drill && status.last_verified_drill);
  EXPECT_EQ(status.last_drill->error, std::string(kMaxDrillErrorBytes, 'e'));
  EXPECT_EQ(status.last_drill->age, hours(2));
  EXPECT_EQ(status.last_verified_drill->age, hours(3));
  EXPECT_EQ(status.last_verified_drill->revision, Revision(7));
  Record(State::kVerified);
  EXPECT_EQ(ErrorAfter(), "");
}

TEST_F(DrillTest, ListsOncePerMinuteAndReadsAFailureOnce) {
  Record(State::kFailed, "damaged");
  for (int second = 0; second < 600; ++second) After(std::chrono::seconds(1));
  EXPECT_EQ(calls_[Call::kList], 10);
  EXPECT_EQ(calls_[Call::kRead], 1);
}

TEST_F(DrillTest, ResultsGrowOlderDuringAnOutage) {
  Record(State::kVerified);
  After(hours(1));
  outage_ = true;
  EXPECT_EQ(After(hours(99)).last_verified_drill.value().age, hours(100));
  EXPECT_OK(reported_);
}

TEST_F(DrillTest, ResultsThatWereNeverListedAreAnError) {
  Record(State::kFailed, "damaged");
  outage_ = true;
  EXPECT_EQ(ErrorAfter(), "no drill");
  EXPECT_THAT(std::string(reported_.message()), HasSubstr("drills are unknown: injected"));
  outage_ = false;
  EXPECT_EQ(ErrorAfter(target_.schedule.check_interval), "damaged");
  EXPECT_OK(reported_);
}

TEST_F(DrillTest, RecordsThatTheMemberMayNotListAreAFailure) {
  denied_ = DrillDirectory(timeline_);
  EXPECT_EQ(ErrorAfter(), "no drill");
  EXPECT_OK(reported_);
  Record(State::kVerified);
  EXPECT_THAT(ErrorAfter(), HasSubstr("may not read its records"));
  denied_.clear();
  EXPECT_EQ(ErrorAfter(), "");
  denied_ = "v1";
  EXPECT_EQ(ErrorAfter(), "");
}

TEST_F(DrillTest, DrillsThatAreAlwaysKilledFailAndLeaveFewRecords) {
  Record(State::kVerified);
  Record(State::kFailed, "damaged");
  Record(State::kStarted);
  EXPECT_EQ(ErrorAfter(DrillMonitor::kMaxDrillDuration), "damaged");
  for (int i = 0; i < 100; ++i) Record(State::kStarted);
  EXPECT_THAT(ErrorAfter(), HasSubstr("has recorded no result"));
  EXPECT_TRUE(After().last_verified_drill);
  EXPECT_EQ(bucket_->Objects().size(), kKeptDrillRecords + 3);
  Record(State::kVerified);
  EXPECT_EQ(ErrorAfter(), "");
  EXPECT_EQ(bucket_->Objects().size(), kKeptDrillRecords);
}

TEST_F(DrillTest, AFailureIsVisibleWithAWrongOrMissingKey) {
  keys_ = KeyRing::Parse(std::string(64, 'b')).value();
  Record(State::kFailed, "secret");
  EXPECT_THAT(ErrorAfter(), HasSubstr("its key file may differ"));
  keys_ = {};
  Record(State::kFailed, "no key");
  EXPECT_EQ(ErrorAfter(), "no key");
}

TEST_F(DrillTest, AnOversizedRecordIsNotRead) {
  const DrillName name{.time = Now(), .state = State::kFailed};
  ASSERT_OK(WriteObject(store_, keys_, name.Path(timeline_), std::string(2 << 20, 'e')));
  EXPECT_THAT(ErrorAfter(), HasSubstr("more than the limit"));
}

TEST_F(DrillTest, AClockThatIsAheadHidesNothing) {
  Record(State::kVerified, "", hours(1));
  EXPECT_EQ(After().last_verified_drill.value().age, hours(0));
  Record(State::kVerified, "", hours(9000));
  EXPECT_THAT(ErrorAfter(), HasSubstr("in the future"));
  EXPECT_GT(After(hours(100)).last_verified_drill.value().age, hours(99));
  Record(State::kFailed, "damaged", hours(-9000));
  EXPECT_EQ(ErrorAfter(), "damaged");
  Record(State::kVerified);
  EXPECT_EQ(ErrorAfter(), "");
}

TEST_F(DrillTest, ANewTimelineNeedsItsOwnDrill) {
  Record(State::kVerified);
  EXPECT_EQ(ErrorAfter(hours(1)), "");
  const std::string earlier = std::exchange(timeline_, NewTimelineName(Now(), 2));
  BackupStatus before_poll;
  monitor_.Describe(&before_poll);
  EXPECT_FALSE(before_poll.last_verified_drill);
  EXPECT_EQ(ErrorAfter(hours(71)), "no drill");
  EXPECT_THAT(ErrorAfter(hours(2)), HasSubstr("it covered timeline " + earlier));
  EXPECT_FALSE(After().last_verified_drill);
  Record(State::kVerified);
  EXPECT_EQ(ErrorAfter(), "");
}

TEST_F(DrillTest, ChoosesTheTimelinesThatMayBeInUse) {
  const auto chosen = [this] { return TimelinesToDrill(store_, Now()).value(); };
  Record(State::kFailed);  // This timeline has no other object.
  EXPECT_THAT(chosen(), IsEmpty());
  const std::string running = AddTimeline(hours(-900), hours(-1));
  AddTimeline(hours(-800), hours(-700));
  const std::string newest = AddTimeline(hours(-600), hours(-500));
  EXPECT_THAT(chosen(), ElementsAre(newest, running));
  const std::string ahead = AddTimeline(hours(9000), hours(9000));
  EXPECT_THAT(chosen(), ElementsAre(ahead, running));
}

TEST_F(DrillTest, SkipsAForkedTimelineUnlessItsClusterStillRuns) {
  const std::string older = AddTimeline(hours(-900), hours(-1));
  const std::string newest = AddTimeline(hours(-2), hours(-1));
  const NoticeName forked{.kind = NoticeName::Kind::kForked, .other = older};
  ASSERT_OK(WriteObject(store_, {}, forked.Path(newest), ""));
  EXPECT_THAT(TimelinesToDrill(store_, Now()).value(), ElementsAre(newest));
  const NoticeName shared{.kind = NoticeName::Kind::kShared, .other = newest};
  ASSERT_OK(WriteObject(store_, {}, shared.Path(older), ""));
  EXPECT_THAT(TimelinesToDrill(store_, Now()).value(), ElementsAre(newest, older));
}

// kvorumutl wrote the fixture in two drills of backup-1.tar.xz: with its key, and then without.
TEST_F(DrillTest, ReadsRecordsOfFormat1) {
  const std::filesystem::path root = KVORUM_SOURCE_DIR "/tests/e2e/formats/drill-1";
  for (const auto& file : std::filesystem::recursive_directory_iterator(root)) {
    if (!file.is_regular_file()) continue;
    timeline_ = file.path().parent_path().parent_path().filename();
    const std::string bytes = PosixEnv().ReadFile(file.path()).value();
    absl::MutexLock lock(&bucket_->mutex);
    bucket_->objects[file.path().lexically_relative(root)] = bytes;
  }
  ASSERT_OK_AND_ASSIGN(const DrillHistory history, ListDrills(store_, timeline_));
  ASSERT_EQ(history.records.size(), 4);
  const BackupStatus status = After(history.records.back().time - clock_.WallNow());
  EXPECT_EQ(status.last_verified_drill.value().revision, Revision(42));
  EXPECT_THAT(status.last_drill.value().error, HasSubstr("no key was given"));
}

}  // namespace
}  // namespace kvorum::backup
