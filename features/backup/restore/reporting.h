#pragma once
// Passes progress and warnings to the caller of a restore, and formats times for messages.

#include <absl/time/time.h>

#include <string>

#include "features/backup/restore/restore.h"

namespace kvorum::backup {

// Returns an error if the caller cancels the restore.
inline Status ReportProgress(const RestoreRequest& request, const RestoreProgress& progress) {
  return request.on_progress ? request.on_progress(progress) : absl::OkStatus();
}

inline void ReportWarning(const RestoreRequest& request, const std::string& warning) {
  if (request.on_warning) request.on_warning(warning);
}

// Returns `time` in RFC 3339 format, in UTC and with milliseconds.
inline std::string TimestampText(Timestamp time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ",
                          absl::FromUnixMillis(time.time_since_epoch().count()),
                          absl::UTCTimeZone());
}

// Returns true if `status` concerns one object, and not the target or the local disk.
inline bool IsUnreadableObject(const Status& status) {
  return absl::IsDataLoss(status) || absl::IsNotFound(status) || absl::IsPermissionDenied(status);
}

}  // namespace kvorum::backup
