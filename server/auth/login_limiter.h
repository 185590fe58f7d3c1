#pragma once
// LoginLimiter: tracks failed logins, so that the caller can slow down password guessing.
//
// Failures are counted per user and client address. After kFreeFailures the pair is throttled: each
// attempt is delayed, twice as long after every failure, up to kLongestDelay from the last failure.
// No user is locked out. Concurrent attempts wait concurrently, so the caller must also limit the
// rate at which it verifies the passwords of throttled pairs.
//
// The limiter also remembers wrong passwords, so that a client that retries an outdated password
// costs one bcrypt hash. Correct passwords are deliberately not remembered: a fast success would
// let a client test a guess without waiting for its hash.
//
// Threads: any.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "server/auth/lru_map.h"

namespace kvorum::server {

class LoginLimiter {
 public:
  static constexpr uint64_t kFreeFailures = 5;
  static constexpr Duration kFirstDelay = std::chrono::milliseconds(100);
  // Leaves time to verify the correct password within etcdctl's dial timeout of 2 s.
  static constexpr Duration kLongestDelay = std::chrono::milliseconds(800);
  // A failure is forgotten this long after the last one.
  static constexpr Duration kMemory = std::chrono::minutes(10);
  // About 2 MB. The pair whose last failure is oldest is evicted first.
  static constexpr size_t kPairsMax = 10'000;
  // About 2 MB. The oldest wrong password is evicted first.
  static constexpr size_t kWrongPasswordsMax = 10'000;

  // `clock` must outlive this object.
  explicit LoginLimiter(const Clock* clock);

  // Returns how long a login attempt must wait. `address` excludes the port, which changes with
  // each connection.
  Duration DelayOf(std::string_view user, std::string_view address);
  bool IsThrottled(std::string_view user, std::string_view address);
  void OnFailure(std::string_view user, std::string_view address);
  void OnSuccess(std::string_view user, std::string_view address);

  // Returns true if `password` matches `hash`, the stored hash of `user`. It computes a bcrypt hash
  // unless the same arguments failed within kMemory.
  bool Verify(std::string_view user, std::string_view password, const std::string& hash);

 private:
  struct Failures {
    uint64_t count = 0;
    TimePoint last;
  };

  Failures FailuresOf(std::string_view user, std::string_view address);
  void ForgetOld(TimePoint now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Clock* const clock_;
  const std::string salt_;  // For the keys of `wrong_passwords_`.

  absl::Mutex mutex_;
  // Keyed by a hash of the pair, because names may be long.
  LruMap<Failures> pairs_ ABSL_GUARDED_BY(mutex_);
  // The time of each failed verification, by a salted digest of its arguments.
  LruMap<TimePoint> wrong_passwords_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
