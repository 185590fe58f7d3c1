#pragma once
// The dependencies of the upload jobs on their member.

#include <functional>

#include "base/files/env.h"
#include "server/backup/target.h"
#include "server/bootstrap/data_paths.h"
#include "server/server.h"

namespace kvorum::server::backup {

// All pointers must outlive the jobs.
struct LocalMember {
  const Target* target = nullptr;
  Server* server = nullptr;
  Env* env = nullptr;
  const Clock* clock = nullptr;
  DataPaths paths;
  MemberId id;
  // The position of the store at startup.
  Index start;
  Term start_term;
  // Whether the member has rewritten its history with --force-new-cluster.
  bool forked = false;
  std::function<bool()> ready;
  std::function<MemberId()> leader;
};

}  // namespace kvorum::server::backup
