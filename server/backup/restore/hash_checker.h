#pragma once
// HashChecker compares a replica with the hashes that members have recorded.
//
// A hash covers the history between a compacted revision and a revision. It can be compared while
// the replica has reached that revision and has the same compacted revision, and is skipped if the
// replay never passes such a point.

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "base/status.h"
#include "mvcc/store/store.h"
#include "server/backup/restore/restore.h"

namespace kvorum::server::backup {

class HashChecker {
 public:
  // `request` must outlive this.
  explicit HashChecker(const RestoreRequest& request) : request_(request) {}

  // Lists the hashes of revision `from` and later. Without this call, there is nothing to compare.
  Status List(Revision from);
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
  Status Compare(const Recorded& recorded, const mvcc::Store& store);

  const RestoreRequest& request_;
  std::deque<CheckpointName> unread_;  // Ordered by revision.
  std::vector<Recorded> waiting_;      // These wait for their compaction.
  uint64_t checked_ = 0;
};

}  // namespace kvorum::server::backup
