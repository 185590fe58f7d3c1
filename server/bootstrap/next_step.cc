#include "server/bootstrap/next_step.h"

#include <absl/strings/cord.h>

#include "base/strings.h"

namespace kvorum::server {

Status Advise(const Status& status, std::string_view next_step) {
  constexpr char kHasNextStep[] = "kvorum/has-next-step";
  if (status.ok() || status.GetPayload(kHasNextStep)) return status;
  Status advised(status.code(), StrCat(ToStd(status.message()), ". ", next_step));
  status.ForEachPayload(
      [&](auto type, const absl::Cord& value) { advised.SetPayload(type, value); });
  advised.SetPayload(kHasNextStep, absl::Cord());
  return advised;
}

Status WithNextStep(const Status& status, const DataPaths& paths) {
  switch (status.code()) {
    case absl::StatusCode::kDataLoss:
    case absl::StatusCode::kNotFound:
      return Advise(status, RecoverySteps(paths));
    case absl::StatusCode::kInternal:
      return Advise(status,
                    "Check the owner and permissions of this path, and the kernel log for disk "
                    "errors; if the file is damaged, see docs/corruption.md");
    case absl::StatusCode::kResourceExhausted:
      return Advise(status, "Free disk space, or enlarge the volume, and start again");
    default:
      return status;
  }
}

std::string RecoverySteps(const DataPaths& paths) {
  const bool own_wal_dir = paths.wal != JoinPath(paths.member, "wal");
  return StrCat(
      "Keep a copy of the data directory and run `kvorumutl check ", paths.data,
      own_wal_dir ? " --wal-dir " + paths.wal : "",
      "`. Then replace this member if the other members have a quorum, or else restore a "
      "backup. The last resort is `kvorumutl snapshot save`, with --salvage for a damaged "
      "backend (see docs/corruption.md)");
}

}  // namespace kvorum::server
