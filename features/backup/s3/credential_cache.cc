#include "features/backup/s3/credential_cache.h"

#include <algorithm>

#include "base/strings.h"

namespace kvorum::backup {

void CredentialCache::Record(const StatusOr<IssuedCredentials>& result, bool is_local,
                             TimePoint now) {
  is_local_ = is_local;
  if (!result.ok()) {
    // The code is replaced, because a missing token file must not look like a missing object.
    const Status& status = result.status();
    const bool transient = absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
    error_ =
        Status(transient ? absl::StatusCode::kUnavailable : absl::StatusCode::kFailedPrecondition,
               StrCat(now < expiry_ ? "cannot refresh the S3 credentials: " : "no S3 credentials: ",
                      status.message()));
    const Duration delay = backoff_.Next({.min = kFirstRetryDelay, .max = kMaxRetryDelay});
    next_refresh_ = now + (is_local ? std::min(delay, kFileInterval) : delay);
    return;
  }
  error_ = absl::OkStatus();
  backoff_.Reset();
  credentials_ = result->credentials;
  if (!result->lifetime) {
    expiry_ = TimePoint::max();
    next_refresh_ = is_local ? now + kFileInterval : TimePoint::max();
    return;
  }
  // An agent may return the same credentials until they expire, so the intervals shrink.
  const Duration lifetime = *result->lifetime;
  expiry_ = now + lifetime;
  next_refresh_ = now + std::max({lifetime - kRefreshMargin, lifetime / 2, kFirstRetryDelay});
}

void CredentialCache::Reject(TimePoint now) {
  if (!is_local_ && now < ignore_rejections_until_) return;
  ignore_rejections_until_ = now + kRejectionInterval;
  next_refresh_ = std::min(next_refresh_, now);
}

std::optional<Credentials> CredentialCache::Get(TimePoint now) const {
  if (now >= expiry_) return std::nullopt;
  return credentials_;
}

}  // namespace kvorum::backup
