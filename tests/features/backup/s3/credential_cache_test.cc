#include "features/backup/s3/credential_cache.h"

#include <gmock/gmock.h>

#include "tests/testing/expect_ok.h"

namespace kvorum::backup {
namespace {

class CredentialCacheTest : public ::testing::Test {
 protected:
  using Minutes = std::chrono::minutes;

  void Issue(std::optional<Duration> lifetime, bool is_local = false) {
    cache_.Record(IssuedCredentials{keys_, lifetime}, is_local, now_);
  }
  // Advances to the next refresh, and returns the time until then.
  Duration Advance() { return cache_.next_refresh() - std::exchange(now_, cache_.next_refresh()); }

  const Credentials keys_ = {"id", "secret", "token"};
  TimePoint now_{Minutes(1)};
  CredentialCache cache_;
};

TEST_F(CredentialCacheTest, RefreshesBeforeTheExpiration) {
  EXPECT_FALSE(cache_.Get(now_).has_value());
  EXPECT_LE(cache_.next_refresh(), now_);
  Issue(Minutes(60));
  EXPECT_EQ(Advance(), Minutes(45));
  Issue(Minutes(10));
  EXPECT_EQ(Advance(), Minutes(5));
  Issue(Duration(1));
  EXPECT_EQ(Advance(), CredentialCache::kFirstRetryDelay);
  Issue(std::nullopt, /*is_local=*/true);
  EXPECT_EQ(Advance(), CredentialCache::kFileInterval);
  Issue(std::nullopt);
  EXPECT_EQ(cache_.next_refresh(), TimePoint::max());
}

TEST_F(CredentialCacheTest, FailedRefreshesKeepValidCredentialsAndShowTheError) {
  const TimePoint expiry = now_ + Minutes(60);
  Issue(Minutes(60));
  Advance();
  int refreshes = 0;
  for (; now_ < expiry; ++refreshes) {
    cache_.Record(absl::DeadlineExceededError("slow"), /*is_local=*/false, now_);
    ASSERT_EQ(cache_.Get(now_), keys_);
    ASSERT_EQ(cache_.error(), absl::UnavailableError("cannot refresh the S3 credentials: slow"));
    ASSERT_LE(Advance(), CredentialCache::kMaxRetryDelay);
  }
  EXPECT_LT(refreshes, 40);
  EXPECT_FALSE(cache_.Get(now_).has_value());

  cache_.Record(absl::NotFoundError("no file"), /*is_local=*/true, now_);
  EXPECT_EQ(cache_.error(), absl::FailedPreconditionError("no S3 credentials: no file"));
  EXPECT_EQ(Advance(), CredentialCache::kFileInterval);
  Issue(Minutes(60));
  EXPECT_OK(cache_.error());
}

TEST_F(CredentialCacheTest, RejectionsCauseFewRefreshes) {
  Issue(Minutes(60));
  cache_.Reject(now_);
  EXPECT_EQ(Advance(), Duration::zero());
  Issue(Minutes(60));
  cache_.Reject(now_);
  EXPECT_GT(cache_.next_refresh(), now_);
  now_ += CredentialCache::kRejectionInterval;
  cache_.Reject(now_);
  EXPECT_EQ(Advance(), Duration::zero());
}

}  // namespace
}  // namespace kvorum::backup
