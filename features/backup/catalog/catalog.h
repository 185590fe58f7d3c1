#pragma once
// The contents of a backup, as far as the names of its objects tell. Nothing here reads an object,
// and unknown names are ignored. Memory use does not depend on the number of segments.
//
// A chain is a base snapshot and the segments that follow it without a missing entry. Segments may
// overlap each other and the base snapshot.

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "features/backup/format/names.h"
#include "features/backup/store/object_store.h"

namespace kvorum::backup {

// Returns the timelines, oldest first, or Unimplemented if the target holds only a newer layout.
// It omits directories without an object, which some stores list long after a deletion. That costs
// listings, so the names up to `unchecked` are returned in any case.
StatusOr<std::vector<std::string>> ListTimelines(ObjectStore& store,
                                                 const std::string& unchecked = "");
// These return the oldest first.
StatusOr<std::vector<BaseName>> ListBases(ObjectStore& store, const std::string& timeline);
StatusOr<std::vector<BaseName>> ListRestorePoints(ObjectStore& store, const std::string& timeline);
StatusOr<std::vector<CheckpointName>> ListCheckpoints(ObjectStore& store,
                                                      const std::string& timeline);
StatusOr<std::vector<GapName>> ListGaps(ObjectStore& store, const std::string& timeline);
StatusOr<std::vector<TimeDoubtName>> ListTimeDoubts(ObjectStore& store,
                                                    const std::string& timeline);
// Returns the base snapshots that have an anchor, including those whose upload failed.
StatusOr<std::vector<BaseName>> ListAnchors(ObjectStore& store, const std::string& timeline);
// Returns the notices in no particular order.
StatusOr<std::vector<NoticeName>> ListNotices(ObjectStore& store, const std::string& timeline);
// Returns the ID of each superseded key, with that of its successor.
StatusOr<std::map<std::string, std::string>> ListKeyChanges(ObjectStore& store);

// Returns the segments whose last index is at least `from`, ordered by it, or only the newest
// `limit` of them. With a recent `from` it needs two short listings.
StatusOr<std::vector<SegmentName>> ListNewestSegments(ObjectStore& store,
                                                      const std::string& timeline, Index from,
                                                      size_t limit);

// Returns the segments whose last index is at least `from`, up to the end of the block of `to`. It
// needs one listing for each block.
StatusOr<std::vector<SegmentName>> ListSegmentsNear(ObjectStore& store, const std::string& timeline,
                                                    Index from, Index to);

// Iterates over the segments whose last index is at least `from`, ordered by their first index.
class SegmentCursor {
 public:
  // `store` must outlive the cursor.
  static std::unique_ptr<SegmentCursor> New(ObjectStore& store, std::string timeline, Index from);
  virtual ~SegmentCursor() = default;

  // Returns nullopt at the end. After an error, the next call retries.
  virtual StatusOr<std::optional<SegmentName>> Next() = 0;
};

// Every point from the first base snapshot to the end of a chain is restorable.
struct Chain {
  std::vector<BaseName> bases;  // Ordered by index, and never empty.
  // The end of the chain. `revision` is a lower bound, as in a segment's name.
  Index last;
  Revision revision;
  Timestamp time;
};

// Returns the chains of a timeline, oldest first.
StatusOr<std::vector<Chain>> ListChains(ObjectStore& store, const std::string& timeline);
// Returns the chain that starts at `base`, with no other element in `bases`. It lists only the
// segments after `base`.
StatusOr<Chain> FollowChain(ObjectStore& store, const std::string& timeline, const BaseName& base);

}  // namespace kvorum::backup
