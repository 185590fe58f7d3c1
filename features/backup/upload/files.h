#pragma once
// The files of the continuous backup in the data directory.

#include "server/data_file.h"

namespace kvorum::backup {

inline constexpr server::DataFile kTimelineFile{
    .path = "member/BACKUP",
    .owner = "backup",
    .contents = "The member's [timeline](backup.md#retention-and-timelines).",
    .if_damaged = "The member takes the timeline of its peers, or searches the target.",
    .survives_restore = false};
inline constexpr server::DataFile kKeyIdFile{
    .path = "member/BACKUP-KEY",
    .owner = "backup",
    .contents = "The ID of the key that the backup [requires](backup.md#encryption).",
    .if_damaged = "It counts as an unknown key, unless the timeline shows the real key."};
inline constexpr server::DataFile kClockFile{
    .path = "member/BACKUP-CLOCK",
    .owner = "backup",
    .contents = "The [times](backup.md#clocks) of the retention and of pending uploads.",
    .if_damaged = "Nothing expires early, and pending uploads get doubtful times."};

inline constexpr server::DataFile kBackupFiles[] = {kTimelineFile, kKeyIdFile, kClockFile};

}  // namespace kvorum::backup
