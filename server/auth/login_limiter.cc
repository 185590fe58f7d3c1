#include "server/auth/login_limiter.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "base/backoff.h"
#include "base/random.h"
#include "base/sha256.h"
#include "base/strings.h"
#include "server/auth/password.h"

namespace kvorum::server {
namespace {

std::string DigestOf(std::initializer_list<std::string_view> parts) {
  Sha256 sum;
  for (const std::string_view part : parts) {
    sum.Update(StrCat(part.size(), ":"));  // Keeps the boundaries between parts unambiguous.
    sum.Update(part);
  }
  return sum.Finish();
}

Duration DelayAfter(uint64_t failures) {
  constexpr BackoffPolicy kPolicy = {.min = LoginLimiter::kFirstDelay,
                                     .max = LoginLimiter::kLongestDelay};
  Backoff backoff;
  for (uint64_t n = LoginLimiter::kFreeFailures; n <= failures; ++n) {
    if (backoff.Next(kPolicy) == kPolicy.max) break;
  }
  return backoff.delay();
}

}  // namespace

LoginLimiter::LoginLimiter(const Clock* clock) : clock_(clock), salt_(SecretBytes(Sha256::kSize)) {}

LoginLimiter::Failures LoginLimiter::FailuresOf(std::string_view user, std::string_view address) {
  const std::string key = DigestOf({user, address});
  absl::MutexLock lock(&mutex_);
  ForgetOld(clock_->Now());
  const auto pair = pairs_.Find(key);
  return pair == pairs_.end() ? Failures() : pair->second;
}

Duration LoginLimiter::DelayOf(std::string_view user, std::string_view address) {
  const Failures failures = FailuresOf(user, address);
  if (failures.count == 0) return Duration::zero();
  return std::max(failures.last + DelayAfter(failures.count) - clock_->Now(), Duration::zero());
}

bool LoginLimiter::IsThrottled(std::string_view user, std::string_view address) {
  return FailuresOf(user, address).count >= kFreeFailures;
}

bool LoginLimiter::Verify(std::string_view user, std::string_view password,
                          const std::string& hash) {
  // All unknown users share one hash. Without the name, a cache hit would reveal that two users are
  // both unknown.
  std::string key = DigestOf({salt_, user, hash, password});
  {
    absl::MutexLock lock(&mutex_);
    ForgetOld(clock_->Now());
    if (wrong_passwords_.Find(key) != wrong_passwords_.end()) return false;
  }
  if (IsPassword(password, hash)) return true;
  absl::MutexLock lock(&mutex_);
  if (wrong_passwords_.Find(key) == wrong_passwords_.end()) {
    if (wrong_passwords_.size() >= kWrongPasswordsMax)
      wrong_passwords_.Erase(wrong_passwords_.begin());
    wrong_passwords_.Insert(std::move(key), clock_->Now());
  }
  return false;
}

void LoginLimiter::OnFailure(std::string_view user, std::string_view address) {
  std::string key = DigestOf({user, address});
  absl::MutexLock lock(&mutex_);
  const TimePoint now = clock_->Now();
  ForgetOld(now);
  auto pair = pairs_.Find(key);
  if (pair == pairs_.end()) {
    if (pairs_.size() >= kPairsMax) pairs_.Erase(pairs_.begin());
    pair = pairs_.Insert(std::move(key), {});
  }
  pairs_.Use(pair);
  ++pair->second.count;
  pair->second.last = now;
}

void LoginLimiter::OnSuccess(std::string_view user, std::string_view address) {
  const std::string key = DigestOf({user, address});
  absl::MutexLock lock(&mutex_);
  if (const auto pair = pairs_.Find(key); pair != pairs_.end()) pairs_.Erase(pair);
}

void LoginLimiter::ForgetOld(TimePoint now) {
  while (!pairs_.empty() && now - pairs_.begin()->second.last >= kMemory) {
    pairs_.Erase(pairs_.begin());
  }
  while (!wrong_passwords_.empty() && now - wrong_passwords_.begin()->second >= kMemory) {
    wrong_passwords_.Erase(wrong_passwords_.begin());
  }
}

}  // namespace kvorum::server
