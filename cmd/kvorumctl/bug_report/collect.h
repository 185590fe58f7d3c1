#pragma once
// Collects the files of a bug report. It reads no key or value.

#include "cmd/kvorumctl/bug_report/archive.h"
#include "cmd/kvorumctl/client/client.h"

namespace kvorum::ctl {

struct BugReport {
  ArchiveFiles files;
  std::vector<std::string> missing;  // Each part that could not be collected, with the cause.
};

// Fails if the login is rejected, or if no endpoint has returned anything. `now` is in seconds
// since the Unix epoch.
StatusOr<BugReport> CollectBugReport(Client& client, int64_t now);

}  // namespace kvorum::ctl
