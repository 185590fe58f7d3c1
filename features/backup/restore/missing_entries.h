#pragma once
// Finds and explains the entries that are missing after the end of a chain.

#include <optional>
#include <string>

#include "base/status.h"
#include "features/backup/catalog/catalog.h"
#include "features/backup/restore/restore.h"

namespace kvorum::backup {

struct MissingEntries {
  Index first;
  Index last;
  bool recorded = false;  // True if gap records cover all of them.
  // True if a later segment exists and they are not recorded. A later base snapshot proves no loss,
  // because it may overtake a backlog of segments.
  bool lost = false;
  // True if a segment or a base snapshot follows. Otherwise only a gap record tells of them.
  bool followed = false;
};

// Returns the entries that are missing right after the index `end`, or nullopt if the timeline has
// nothing later or continues without a break. It reads only names.
StatusOr<std::optional<MissingEntries>> FindMissingEntries(ObjectStore& store,
                                                           const std::string& timeline, Index end);

// Returns a sentence that names the entries and the cause, with the reason from a gap record.
std::string ExplainMissingEntries(const RestoreRequest& request, const MissingEntries& missing);

// Returns the reason in a gap record.
StatusOr<std::string> ReadGapReason(const RestoreRequest& request, const GapName& gap);

// Returns OutOfRange if the timeline has segments or base snapshots that `chain` does not reach.
// Warns if only a gap record follows it.
Status CheckChainIsLast(const RestoreRequest& request, const Chain& chain);

}  // namespace kvorum::backup
