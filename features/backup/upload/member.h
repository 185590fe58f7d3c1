#pragma once
// The dependencies of the upload jobs on their member.

#include <functional>
#include <memory>

#include "base/files/env.h"
#include "base/strings.h"
#include "features/backup/target.h"
#include "server/bootstrap/data_paths.h"
#include "server/error_text.h"
#include "server/server.h"

namespace kvorum::server::backup {

// All pointers must outlive the jobs.
struct LocalMember {
  const Target* target = nullptr;
  const Config* config = nullptr;
  Env* env = nullptr;
  const Clock* clock = nullptr;
  audit::AuditLog* audit_log = nullptr;  // Null without --audit-log.
  DataPaths paths;
  MemberId id;
  // The position of the store at startup.
  Index start;
  Term start_term;
  // Whether the member has rewritten its history with --force-new-cluster.
  bool forked = false;

  // Returns true once the member has applied a request that this process has proposed.
  std::function<bool()> ready;
  std::function<MemberId()> leader;
  // Blocks until the member has applied all entries that were committed before the call.
  std::function<Error()> catch_up;
  std::function<Revision()> revision;
  std::function<int64_t()> database_bytes;
  std::function<std::unique_ptr<DatabaseExport>()> export_database;
  // Hashes the keys at the current revision.
  std::function<Error(etcdserverpb::HashKVResponse*)> hash;
};

// Converts the result of an export or a hash.
inline Status FromDatabaseError(Error error) {
  if (error == Error::kOk) return absl::OkStatus();
  return absl::UnavailableError(StrCat("reading the database: ", TextOf(error)));
}

}  // namespace kvorum::server::backup
