#pragma once
// Determines from the end of the audit log whether records of an earlier run may be missing.

#include <optional>
#include <string>
#include <string_view>

#include "base/files/env.h"
#include "features/audit/record.h"

namespace kvorum::audit {

struct StartupGap {
  std::string_view reason;  // "crash" or "restart"
  Gap gap;                  // Its last revision is not known yet.
};

// Returns nullopt if the log is empty, or if its last record is a clean stop after which nothing
// can have happened: no proposal was unresolved, and `committed`, the commit index in the WAL, has
// not advanced.
StatusOr<std::optional<StartupGap>> FindStartupGap(Env& env, const std::string& path,
                                                   Index committed, WallTime now);

// The facts that the newest records show about the process that wrote them.
struct LastRun {
  // If another member wrote them, as before a restore or a rejoin, its last revision.
  std::optional<Revision> other_member;
  std::optional<size_t> removed_members;  // Known only after a clean stop.
};
StatusOr<LastRun> FindLastRun(Env& env, const std::string& path, MemberId self);

}  // namespace kvorum::audit
