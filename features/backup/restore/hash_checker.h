#pragma once
// HashChecker compares a replica with the hashes that members have recorded.
//
// A hash covers the history between a compacted revision and a revision. It can be compared while
// the replica has reached that revision and has the same compacted revision, and is skipped if the
// replay never passes such a point.

#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/status.h"
#include "features/backup/restore/restore.h"
#include "mvcc/store/store.h"

namespace kvorum::backup {

class HashChecker {
 public:
  // `request` must outlive this.
  explicit HashChecker(const RestoreRequest& request) : request_(request) {}

  // Lists the hashes of revision `from` and later. Without this call, there is nothing to compare.
  // A hash of `from` itself is skipped if it needs another key: an idle cluster has recorded it
  // before the base snapshot with which it changed its key.
  Status List(Revision from);
  // Instead of List, selects one hash. Its damage or mismatch is only a warning, because a state
  // that may be wrong is still the best that the backup has.
  void Sample(const CheckpointName& name);
  // Reads the hashes below `revision` to detect damage, but does not compare them.
  Status SkipBefore(Revision revision);
  // Compares the hashes that have become applicable, and returns DataLoss on a mismatch. Call it
  // after loading the replica and after each entry, before the replica carries out compactions:
  // afterwards, HashKv returns the stored hash of a compaction for its revision.
  Status Check(const mvcc::Store& store);

  uint64_t checked() const { return checked_; }

 private:
  struct Recorded {
    std::string object;
    Revision revision;
    Revision compacted;
    uint32_t hash = 0;
  };

  StatusOr<Recorded> ReadNext();
  Status CompareApplicable(const mvcc::Store& store);
  Status Compare(const Recorded& recorded, const mvcc::Store& store);

  const RestoreRequest& request_;
  std::deque<CheckpointName> unread_;  // Ordered by revision.
  std::vector<Recorded> waiting_;      // These wait for their compaction.
  Revision listed_from_;
  uint64_t checked_ = 0;
  bool only_warns_ = false;
};

// Returns the last of `names` that is not after the revision or the time of `limit`. REQUIRES:
// `names` is ordered by revision.
std::optional<CheckpointName> NewestHash(std::span<const CheckpointName> names,
                                         const RestorePoint& limit);

// Warns if `hash` proves that the cluster had a revision after `restored`.
void WarnOfLaterRevision(const RestoreRequest& request, const std::optional<CheckpointName>& hash,
                         Revision restored);

}  // namespace kvorum::backup
