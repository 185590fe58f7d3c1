#include "features/backup/s3/s3_timeouts.h"

#include <gmock/gmock.h>

#include <string>

#include "features/backup/s3/s3_client.h"

namespace kvorum::backup {
namespace {

class S3TimeoutsTest : public ::testing::Test {
 protected:
  using Seconds = std::chrono::seconds;

  Duration UploadLimit(size_t bytes, int attempt) const {
    return timeouts_
        .Of({.method = "PUT", .body = std::string_view(part_).substr(0, bytes)}, attempt)
        .total;
  }

  const S3Options options_ = {};
  const std::string part_ = std::string(options_.min_part_bytes, 'x');
  S3Timeouts timeouts_{options_};
};

TEST_F(S3TimeoutsTest, SmallRequestIsAbandonedEarlyTwice) {
  EXPECT_EQ(UploadLimit(0, 1), Seconds(2));
  EXPECT_EQ(UploadLimit(0, 2), Seconds(8));
  EXPECT_EQ(UploadLimit(0, 3), options_.request_timeout);
  const S3Timeouts::Limits download = timeouts_.Of({.method = "GET"}, 1);
  EXPECT_EQ(download.headers, Seconds(2));
  EXPECT_EQ(download.total, options_.request_timeout);
}

// S3Client starts no attempt after the request timeout.
TEST_F(S3TimeoutsTest, UploadOfAnySizeReachesAnAttemptWithTheFullLimit) {
  for (size_t bytes = 0; bytes <= part_.size(); bytes += 64 << 10) {
    const Duration full = UploadLimit(bytes, options_.attempts);
    Duration wasted{0};
    for (int attempt = 1; UploadLimit(bytes, attempt) < full; ++attempt) {
      wasted += UploadLimit(bytes, attempt);
    }
    ASSERT_LT(wasted, options_.request_timeout / 2) << bytes;
  }
}

TEST_F(S3TimeoutsTest, OnlyLargeUploadsChangeTheEstimateOfTheUplink) {
  timeouts_.Record(part_.size(), Seconds(40));
  for (int i = 0; i < 100; ++i) timeouts_.Record(100, Duration::zero());
  EXPECT_GT(UploadLimit(part_.size(), 1), Seconds(40));
  EXPECT_GT(UploadLimit(part_.size() / 8, 1), Seconds(5));
  EXPECT_EQ(UploadLimit(0, 1), Seconds(2));

  for (int i = 0; i < 100; ++i) timeouts_.Record(part_.size(), Duration::zero());
  EXPECT_EQ(UploadLimit(part_.size(), 1), Seconds(10));
}

TEST_F(S3TimeoutsTest, CompletionOfAnUploadMayTakeMinutes) {
  const S3Timeouts::Limits limits =
      timeouts_.Of({.method = "POST", .query = {{"uploadId", "u"}}}, 1);
  EXPECT_EQ(limits.headers, options_.stall_timeout);
  EXPECT_EQ(limits.total, std::chrono::minutes(20));
}

}  // namespace
}  // namespace kvorum::backup
