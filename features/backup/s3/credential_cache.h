#pragma once
// CredentialCache holds the latest credentials and decides when they are refreshed. It has no clock
// or thread, and uses only monotonic times. Not thread-safe.

#include <chrono>
#include <optional>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/status.h"
#include "features/backup/s3/credentials.h"

namespace kvorum::backup {

class CredentialCache {
 public:
  // Temporary credentials are refreshed this long before they expire, or after half of a shorter
  // lifetime.
  static constexpr Duration kRefreshMargin = std::chrono::minutes(15);
  // The interval between reads of the local files, for static keys or after an error in a file.
  static constexpr Duration kFileInterval = std::chrono::seconds(2);
  // After a failure, the delay doubles from the first value to the second.
  static constexpr Duration kFirstRetryDelay = std::chrono::milliseconds(200);
  static constexpr Duration kMaxRetryDelay = std::chrono::seconds(30);
  // Rejections by S3 cause at most one request to a service or a process in this time.
  static constexpr Duration kRejectionInterval = std::chrono::seconds(10);

  // Records the result of a refresh, which `is_local` if it has only read files and variables.
  void Record(const StatusOr<IssuedCredentials>& result, bool is_local, TimePoint now);
  // Records that S3 has rejected the credentials, which may make a refresh due.
  void Reject(TimePoint now);

  // Returns the credentials unless they have expired, even if the last refresh has failed.
  std::optional<Credentials> Get(TimePoint now) const;
  TimePoint next_refresh() const { return next_refresh_; }
  // Returns the result of the last refresh: OK, Unavailable or FailedPrecondition.
  const Status& error() const { return error_; }

 private:
  Credentials credentials_;
  TimePoint expiry_ = TimePoint::min();
  TimePoint next_refresh_ = TimePoint::min();
  TimePoint ignore_rejections_until_ = TimePoint::min();
  Backoff backoff_;
  bool is_local_ = true;
  Status error_;
};

}  // namespace kvorum::backup
