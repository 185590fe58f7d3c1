#pragma once
// The files of --auto-join in the data directory.

#include "server/data_file.h"

namespace kvorum::join {

inline constexpr server::DataFile kRecordFile{
    .path = "member/JOIN",
    .owner = "`--auto-join`",
    .contents = "The progress of a member that is [joining or replacing itself](auto-join.md).",
    .if_damaged = "The member begins that procedure again.",
    .survives_restore = false,
    .survives_replacement = true};
inline constexpr server::DataFile kReplacedFile{
    .path = "member/REPLACED",
    .owner = "`--auto-join`",
    .contents = "The IDs of the last 128 members that were replaced, and may join again.",
    .if_damaged = "A replaced member depends on the other voters' lists."};
inline constexpr server::DataFile kRemovedFile{
    .path = "member/REMOVED",
    .owner = "`--auto-join`",
    .contents = "An empty marker of a removed member, for the Helm chart and scripts.",
    .survives_restore = false};
inline constexpr server::DataFile kDamagedCopy{
    .path = "**/damaged",
    .owner = "`--auto-join`",
    .contents = "[Damaged files](auto-join.md#damaged-files), which block another repair.",
    .survives_replacement = true,
    .set_aside = true,
    .gauge = {
        .name = "kvorum_auto_join_damaged_copy",
        .help = "1 while the member has a copy of damaged files, which blocks another repair.",
        .is_boolean = true}};

inline constexpr server::DataFile kJoinFiles[] = {
    kRecordFile,
    kReplacedFile,
    kRemovedFile,
    kDamagedCopy,
    {.path = "**/replaced-[0-9a-f]*",
     .owner = "`--auto-join`",
     .contents = "The files from before a [replacement](auto-join.md#a-replaced-member-returns).",
     .survives_replacement = true,
     .set_aside = true,
     .gauge = {"kvorum_auto_join_replaced_copies",
               "The number of directories with data from before a replacement of the member."}}};

}  // namespace kvorum::join
