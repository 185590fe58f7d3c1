#include "features/backup/catalog/restore_points.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "features/backup/restore/reporting.h"
#include "tests/features/backup/upload/upload_fixture.h"

namespace kvorum::backup {
namespace {

// Applies a policy to a list of points, as an uploader does.
class RestorePointPolicyTest : public ::testing::Test {
 protected:
  static constexpr char kUsual[] = "daily=3,weekly=2,monthly=3";

  void RunDays(const char* setting, int days) {
    const RestorePointPolicy policy = RestorePointPolicy::Parse(setting).value();
    for (int day = 0; day < days; ++day, now_ += std::chrono::days(1)) {
      if (const auto expiry = policy.DueExpiry(points_, now_)) {
        points_.push_back({.time = now_, .expiry = expiry});
      }
      EXPECT_EQ(policy.DueExpiry(points_, now_), std::nullopt);
      for (const BaseName& point : policy.Expired(points_, now_)) std::erase(points_, point);
    }
  }
  std::string Days() const {
    std::string text;
    for (const BaseName& point : points_)
      StrAppend(&text, TimestampText(point.time).substr(5, 5), " ");
    return text;
  }

  Timestamp now_{std::chrono::seconds(1'767'225'601)};  // Thursday, 2026-01-01T00:00:01Z.
  std::vector<BaseName> points_;
};

TEST_F(RestorePointPolicyTest, KeepsTheFirstPointOfEachRecentPeriod) {
  RunDays(kUsual, 365);
  EXPECT_EQ(Days(), "10-01 11-01 12-01 12-21 12-28 12-29 12-30 12-31 ");
}

TEST_F(RestorePointPolicyTest, ASettingThatIsOffOrSmallerDeletesNoPointEarly) {
  RunDays(kUsual, 365);
  const std::string before = Days();
  now_ -= std::chrono::hours(1);
  RunDays("daily=1", 1);
  EXPECT_EQ(Days(), before);
  RunDays("daily=1", 20);
  EXPECT_THAT(Days(), ::testing::StartsWith("11-01 12-01 01-"));
  RunDays("", 1000);
  EXPECT_THAT(Days(), ::testing::StartsWith("11-01 12-01 01-"));
}

TEST_F(RestorePointPolicyTest, ALargerSettingKeepsTheExistingPointsLonger) {
  RunDays("monthly=2", 40);
  RunDays("monthly=12", 60);
  EXPECT_EQ(Days(), "01-01 02-01 02-10 03-01 04-01 ");
}

TEST_F(RestorePointPolicyTest, AClockThatJumpsAheadCostsOnePointPerPeriod) {
  RunDays("monthly=4", 100);
  now_ += std::chrono::days(3650);
  RunDays("monthly=4", 10);
  EXPECT_EQ(Days(), "02-01 03-01 04-01 04-08 ");
}

TEST_F(RestorePointPolicyTest, RejectsInvalidSettings) {
  for (const char* const text : {"7", "daily", "daily=", "hourly=1", "daily=-1", "daily=1001",
                                 "daily=1,daily=2", "daily=7d"}) {
    EXPECT_CODE(kInvalidArgument, RestorePointPolicy::Parse(text));
  }
  EXPECT_FALSE(RestorePointPolicy::Parse("daily=0")->enabled());
  EXPECT_TRUE(RestorePointPolicy::Parse("daily=0, monthly=1000")->enabled());
}

// Later releases must still read this name.
TEST(RestorePointNameTest, HasAFixedFormat) {
  const std::string name =
      "0000000000000009-0000000000000007-0000019b76daa800-0000000000000001-0000000000000002-"
      "0000019b9ae72c00";
  const std::optional<BaseName> point = BaseName::ParseRestorePoint(name);
  ASSERT_TRUE(point.has_value());
  EXPECT_EQ(TimestampText(*point->expiry), "2026-01-08T00:00:00.000Z");
  EXPECT_EQ(point->Path("T"), "v1/T/point/" + name);
  EXPECT_EQ(BaseName::Parse(name), std::nullopt);
}

class RestorePointUploadTest : public UploadFixture {
 protected:
  RestorePointUploadTest() {
    for (UploadMember* const member : all_) {
      member->target.keys.Set(KeyRing::Parse(std::string(64, '1')).value());
      member->target.schedule.retention = std::chrono::hours(12);
      member->target.restore_points = RestorePointPolicy::Parse("daily=3").value();
    }
    BackUpTenEntries();
  }
  void RunDays(int days, const Members& writers) {
    for (int step = 0; step < 4 * days; ++step) {
      clock_.Advance(std::chrono::hours(6));
      RunSeconds(3, writers);
    }
  }
  std::vector<BaseName> Points() { return ListRestorePoints(store_, Timelines()[0]).value(); }
};

TEST_F(RestorePointUploadTest, PointsAreEncryptedAndOutlastTheRetention) {
  ASSERT_EQ(Points().size(), 1u);
  EXPECT_EQ(ReadKeyId(store_, Points()[0].Path(Timelines()[0])).value(),
            a_.target.keys.Get().FirstId());
  RunDays(5, all_);
  ASSERT_EQ(Points().size(), 3u);
  EXPECT_LT(Points()[0].index, ListBases(store_, Timelines()[0])->front().index);
  EXPECT_EQ(a_.status().error + a_.status().gap, "");
}

TEST_F(RestorePointUploadTest, AnIdleClusterHasOnePointPerDayDespiteNewUploaders) {
  Elect(all_, b_);
  RunSeconds(25);
  EXPECT_EQ(Points().size(), 1u);
  RunDays(1, {});
  EXPECT_EQ(Points().size(), 2u);
}

TEST_F(RestorePointUploadTest, AnUploaderWithoutTheSettingDeletesNone) {
  const std::vector<BaseName> before = Points();
  a_.target.restore_points = {};
  RunDays(5, all_);
  EXPECT_EQ(Points(), before);
}

TEST_F(RestorePointUploadTest, AMemberWithoutAQuorumUploadsNone) {
  a_.read_index = server::Error::kTimeout;
  RunDays(1, {});
  EXPECT_EQ(Points().size(), 1u);
}

TEST_F(RestorePointUploadTest, AFailureIsReportedAndDelaysNoBaseSnapshot) {
  fails_ = [](Call call, const std::string& name) {
    return call == Call::kCommit && name.contains("/point/");
  };
  RunDays(2, all_);
  RunSeconds(65);
  EXPECT_THAT(a_.status().error, ::testing::HasSubstr("injected"));
  EXPECT_GE(ListBases(store_, Timelines()[0])->back().index + 3, a_.applied);
  fails_ = nullptr;
  RunSeconds(65);
  EXPECT_EQ(a_.status().error, "");
  EXPECT_EQ(Points().size(), 2u);
}

}  // namespace
}  // namespace kvorum::backup
