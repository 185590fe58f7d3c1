#pragma once
// RestoreChecker restores points of a backup with the production code, and passes each snapshot
// file to the checkers, which compare it with the state that the members had at its index.

#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "features/backup/catalog/catalog.h"
#include "features/backup/restore/verify.h"
#include "tests/sim/check/checkers.h"
#include "tests/sim/draw.h"

namespace kvorum::sim {

// The restorable points of a timeline, as far as the names of its objects tell.
struct ListedTimeline {
  std::string name;
  std::vector<backup::Chain> chains;  // Never empty.
};

// Returns the timeline that reaches the highest index, or nullopt if nothing is restorable.
// REQUIRES: `store` does not fail.
std::optional<ListedTimeline> FurthestTimeline(backup::ObjectStore& store);

class RestoreChecker {
 public:
  // The pointers must outlive the checker, and the objects of `store` must not change.
  RestoreChecker(backup::ObjectStore* store, const backup::KeyRing* keys, ListedTimeline timeline,
                 Checkers* checkers);

  // Restores the latest point, which must be the listed end, or the state before an open gap.
  // It must have at least `revision`.
  Status CheckLatest(Revision revision = Revision(0));
  // Restores a random revision of a random chain.
  Status CheckRandomRevision(Draw& draw);
  // Fails if a restore succeeds that starts before the entries [first, last] of another history,
  // and continues after them.
  Status CheckForkIsNotCrossed(Index first, Index last);
  // Runs the verification of kvorumutl, which compares overlapping objects and recorded hashes.
  Status Verify(backup::VerifyScope scope);

 private:
  backup::RestoreRequest NewRequest(Env* env) const;
  StatusOr<backup::Restored> RestoreAndCompare(const backup::RestorePoint& point);

  backup::ObjectStore& store_;
  const backup::KeyRing& keys_;
  const ListedTimeline timeline_;
  Checkers& checkers_;
};

}  // namespace kvorum::sim
