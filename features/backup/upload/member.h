#pragma once
// The dependencies of the upload jobs on their member.

#include <functional>
#include <memory>

#include "base/files/env.h"
#include "base/strings.h"
#include "features/backup/target.h"
#include "server/conditions.h"
#include "server/datadir/data_paths.h"
#include "server/error_text.h"
#include "server/health/peer_facts.h"
#include "server/server.h"
#include "server/state/wal_progress.h"

namespace kvorum::backup {

// All pointers must outlive the jobs.
struct LocalMember {
  const Target* target = nullptr;
  const server::Config* config = nullptr;
  Env* env = nullptr;
  const Clock* clock = nullptr;
  const server::WalProgress* wal = nullptr;
  server::Conditions* conditions = nullptr;
  server::DataPaths paths;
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
  std::function<server::Error()> catch_up;
  // Returns what is known of the peers, and requests the reports that are older than the argument.
  std::function<server::PeerMap(Duration)> poll_peers;
  std::function<Revision()> revision;
  std::function<int64_t()> database_bytes;
  std::function<std::unique_ptr<server::DatabaseExport>()> export_database;
  // Hashes the keys at the current revision.
  std::function<server::Error(etcdserverpb::HashKVResponse*)> hash;
  // Optional. Called when a base snapshot of this revision is about to leave the member.
  std::function<void(Revision)> on_base_snapshot;
};

// Converts the result of an export or a hash.
inline Status FromDatabaseError(server::Error error) {
  if (error == server::Error::kOk) return absl::OkStatus();
  return absl::UnavailableError(StrCat("reading the database: ", server::TextOf(error)));
}

}  // namespace kvorum::backup
