#pragma once
// Finds the extent of the records that were lost with a file, or with a part of one.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "features/audit/options.h"
#include "features/audit/record.h"
#include "features/audit/reverse_reader.h"

namespace kvorum::audit {

// The reason of a gap that another process has caused by moving, deleting or truncating a file.
inline constexpr std::string_view kFileLost = "file lost";

// Returns false for the types of records whose revision is not the member's current one.
inline bool HasCurrentRevision(std::string_view type) { return type != "gap" && type != "backup"; }

// Returns a gap that begins at the last intact record before `position`, and has no end yet. If
// there is no such record, or it cannot be read, the gap begins at revision 1 and at the epoch.
Gap GapAfterLastRecord(Env& env, const std::string& path, LogPosition position);

// Compares the file before the one with `number` to what `first_line` of the latter says about it.
// Returns the position up to which the log is unaffected, or nullopt if nothing is missing except
// the files that rotation has removed.
StatusOr<std::optional<LogPosition>> FindLossBeforeFile(Env& env, const Options& options,
                                                        uint64_t number,
                                                        std::string_view first_line);

}  // namespace kvorum::audit
