#pragma once
// The directories of layout 1 (features/backup/format.md). names.h names the objects in them.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/types.h"
#include "features/backup/format/names.h"

namespace kvorum::backup {

inline constexpr uint16_t kLayout = 1;
// The directory that holds the timelines.
inline constexpr std::string_view kLayoutDirectory = "v1";
// Key changes belong to no timeline, so that a restored cluster does not return to an old key.
inline constexpr char kKeyChangeDirectory[] = "v1/superseded";

// Returns the number in the name of a layout's directory, or nullopt for another name.
std::optional<uint32_t> ParseLayoutDirectory(std::string_view name);

std::string BaseDirectory(std::string_view timeline);
std::string RestorePointDirectory(std::string_view timeline);
std::string CheckpointDirectory(std::string_view timeline);
std::string GapDirectory(std::string_view timeline);
std::string AnchorDirectory(std::string_view timeline);
std::string NoticeDirectory(std::string_view timeline);
std::string TimeDoubtDirectory(std::string_view timeline);
// The log directory holds one directory per block, which is named after the block's first index.
std::string LogDirectory(std::string_view timeline);
std::string BlockDirectory(std::string_view timeline, Index block);

// Returns the first index of the block that contains `index`.
constexpr Index BlockOf(Index index) { return index - index.value() % kBlockEntries; }
// Returns the first index of a block, or nullopt if `name` is not that of a block's directory.
std::optional<Index> ParseBlock(std::string_view name);

// Returns the `after` argument of ObjectStore::List that skips the blocks, or the segments of a
// block, whose names start with a number less than `index`.
std::string ListingStart(Index index);

}  // namespace kvorum::backup
