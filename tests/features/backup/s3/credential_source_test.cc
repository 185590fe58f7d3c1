#include "features/backup/s3/credential_source.h"

#include <gmock/gmock.h>

#include <atomic>
#include <future>

#include "base/threads/notification.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::backup {
namespace {

// Issues credentials once if `issue_first`. The next refresh fails, and the one after it hangs.
class FailingProvider {
 public:
  explicit FailingProvider(bool issue_first) : calls_(issue_first ? 0 : 2) {}

  StatusOr<IssuedCredentials> Fetch(Cancellation& cancellation) {
    const int call = calls_++;
    if (call == 0) return IssuedCredentials{{"id", "secret", "token"}, std::chrono::hours(1)};
    if (call == 1) return absl::UnavailableError("STS is down");
    hangs.Notify();
    return cancellation.Pause(std::chrono::hours(1));
  }

  Notification hangs;

 private:
  std::atomic<int> calls_;
};

CredentialSource::ChooseProvider Choosing(FailingProvider& provider) {
  return [&provider] {
    return CredentialProvider{.fetch = [&provider](Cancellation& c) { return provider.Fetch(c); }};
  };
}

TEST(CredentialSourceTest, HungRefreshBlocksNeitherValidCredentialsNorTheDestructor) {
  FailingProvider provider(/*issue_first=*/true);
  CredentialSource source(Choosing(provider));
  ASSERT_OK_AND_ASSIGN(const Credentials first, source.Get());
  EXPECT_FALSE(source.Replace(first));
  provider.hangs.Wait();
  EXPECT_EQ(source.Get().value_or(Credentials()), first);
  EXPECT_THAT(source.error().ToString(), ::testing::HasSubstr("STS is down"));
}

TEST(CredentialSourceTest, CancelEndsTheWaitForTheFirstCredentials) {
  FailingProvider provider(/*issue_first=*/false);
  CredentialSource source(Choosing(provider));
  auto waiting = std::async(std::launch::async, [&] { return source.Get(); });
  provider.hangs.Wait();
  source.Cancel();
  EXPECT_CODE(kCancelled, waiting.get());
}

TEST(CredentialSourceTest, RefreshesWithoutAnyRequest) {
  std::atomic<int> fetches = 0;
  Notification refreshed;
  CredentialSource source([&] {
    return CredentialProvider{.fetch = [&](Cancellation&) {
      if (++fetches == 2) refreshed.Notify();
      return IssuedCredentials{{"id", "secret", "token"}, std::chrono::milliseconds(400)};
    }};
  });
  EXPECT_OK(source.error());
  refreshed.Wait();
}

}  // namespace
}  // namespace kvorum::backup
