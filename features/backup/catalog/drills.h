#pragma once
// The records of restore drills (features/backup/format.md). kvorumutl writes them, and the members
// report them. A drill records its start as well as its result, so that a killed drill is noticed.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "features/backup/format/drill_name.h"
#include "features/backup/format/keys.h"
#include "features/backup/store/object_store.h"

namespace kvorum::backup {

inline constexpr size_t kKeptDrillRecords = 32;
inline constexpr size_t kMaxDrillErrorBytes = 4096;
// A timeline should be verified this often. The health rules and the alerts use the same value.
inline constexpr auto kMaxDrillInterval = std::chrono::hours(72);

struct DrillHistory {
  std::vector<DrillName> records;  // Oldest first.
  std::optional<DrillName> last_result;
  std::optional<DrillName> last_verified;
  std::optional<DrillName> unfinished;  // The first start after `last_result`.
};

// Needs one listing and no key.
StatusOr<DrillHistory> ListDrills(ObjectStore& store, const std::string& timeline);

// Adds a record after the existing ones, and ignores `name.sequence`. It truncates `error`.
Status AppendDrillRecord(ObjectStore& store, const KeyRing& keys, const std::string& timeline,
                         DrillName name, std::string_view error = {});

// Deletes the records before the newest kKeptDrillRecords, except those that DrillHistory names.
Status PruneDrillRecords(ObjectStore& store, const std::string& timeline);

// Returns the error of a failed drill. It accepts an unencrypted record, because the drill may have
// failed for lack of its key file.
StatusOr<std::string> ReadDrillError(ObjectStore& store, const KeyRing& keys,
                                     const std::string& timeline, const DrillName& name);

// Returns the timelines that may be in use, newest first: the last one that has a segment or a base
// snapshot, and those whose cluster was running after it began. A timeline that a cluster has left
// after a fork may mix two histories, so it counts only if a notice shows that it is still in use.
StatusOr<std::vector<std::string>> TimelinesToDrill(ObjectStore& store, Timestamp now);

}  // namespace kvorum::backup
