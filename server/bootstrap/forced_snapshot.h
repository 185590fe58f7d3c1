#pragma once
// WriteForcedSnapshot has the effect of --force-new-cluster on a stopped member, and can bump the
// revision and change the member's peer URLs in the same atomic step.
//
// It applies the kept entries, the removals and then the bump to a clone of the backend, and
// records it in the WAL like a checkpoint from a leader. The next start installs it (start_plan.h).
// After a crash or an error, the member is therefore either unchanged or completely recovered.

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "server/bootstrap/bootstrap.h"

namespace kvorum::server {

// The snapshot's term and index exceed those of the old cluster by at least this much, so that no
// entry or message of the old cluster can be mistaken for one of the new.
inline constexpr uint64_t kRecoveryJump = 1'000'000;

// The term is rounded, because it must match the record that an interrupted run has left.
inline Term ForcedSnapshotTerm(Term current) {
  return Term((current.value() / kRecoveryJump + 2) * kRecoveryJump);
}

struct ForcedSnapshotOptions {
  // The member and the last entry that the WAL must have.
  mvcc::StoreIdentity identity;
  raft::EntryId last;
  uint64_t bump_revision = 0;          // If positive, the earlier revisions are also compacted.
  std::vector<std::string> peer_urls;  // If not empty, they replace the member's recorded URLs.
  CatchUp catch_up;
  std::function<Status()> before_commit;  // An error leaves the member unchanged.
};

// Checks the free space and the size of the bump. The member may be running.
Status CheckForcedSnapshot(Env& env, const DataPaths& paths, Revision current, uint64_t bump);

// Returns the path of a new data directory with the member's former state, including its WAL.
// An error says whether the member is unchanged.
StatusOr<std::string> WriteForcedSnapshot(const Config& config, Env& env,
                                          const ForcedSnapshotOptions& options);

}  // namespace kvorum::server
