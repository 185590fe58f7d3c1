#pragma once
// The files that a member without features has in its data directory.

#include "server/data_file.h"

namespace kvorum::server {

inline constexpr DataFile kSnapDbMarker{
    .path = "member/SNAP-DB",
    .owner = "migration",
    .contents = "A marker by which kvorum recognizes the `snap/db` that it wrote.",
    .if_damaged = "The bbolt file counts as modified by etcd.",
    .survives_restore = false};
inline constexpr DataFile kRefusedFile{
    .path = "member/REFUSED",
    .owner = "migration",
    .contents =
        "The reason why a new member [refused to join](migrate.md#checks-when-kvorum-joins) "
        "older etcd.",
    .if_damaged = "It counts as a refusal.",
    .survives_restore = false};
inline constexpr DataFile kDirectoryIdsFile{
    .path = "member/DIRECTORY-IDS",
    .owner = "peers",
    .contents =
        "The [directory IDs](lost-directory.md#a-volume-was-mounted-too-late) of the member and "
        "its peers.",
    .if_damaged = "The member runs without an ID, and records its peers' IDs again.",
    .survives_restore = false};
inline constexpr DataFile kLostEntriesFile{
    .path = "member/LOST-ENTRIES",
    .owner = "peers",
    .contents =
        "A record that the member has [lost acknowledged entries](members.md#a-member-has-"
        "lost-entries), and must not vote.",
    .if_damaged = "The member does not vote until a new leader has sent it an entry.",
    .survives_restore = false};
inline constexpr DataFile kQuarantineFile{
    .path = "member/QUARANTINE",
    .owner = "peers",
    .contents =
        "The peers that have [outvoted](corruption.md#the-outvoted-member) the member, or rejected "
        "its [empty bootstrap](lost-directory.md#a-volume-was-mounted-too-late).",
    .if_damaged = "The member serves clients until it has detected the fault again.",
    .survives_restore = false};
inline constexpr DataFile kGenerationFile{
    .path = "member/GENERATION",
    .owner = "upgrades",
    .contents = "A number that increases at each start and stop with `--expect-rollback`.",
    .if_damaged = "It counts as generation 0, which is older than any upgrade marker."};
inline constexpr DataFile kCompactionFile{
    .path = "member/COMPACTION",
    .owner = "auto-compaction",
    .contents = "The [ages of recent revisions](space.md#quota-and-compaction).",
    .if_damaged = "The member uses its peers' ages, or else waits for one retention period.",
    .survives_restore = false};

inline constexpr DataFile kCoreFiles[] = {
    {.path = "member/wal/*.wal",
     .owner = "WAL",
     .contents = "The Raft log, in etcd's format.",
     .if_damaged = "The member refuses to start, except after a torn write."},
    {.path = "member/wal/*.wal.broken*",
     .owner = "WAL",
     .contents = "A segment as it was before the removal of a torn write.",
     .survives_replacement = true},
    {.path = "member/snap/*.snap",
     .owner = "WAL",
     .contents = "Raft snapshot metadata, in etcd's format.",
     .if_damaged = "A start that needs it for an import is refused."},
    {.path = "member/store-[0-9]*",
     .owner = "backend",
     .contents = "The RocksDB backend.",
     .if_damaged = "The member rebuilds an incomplete backend, and otherwise exits."},
    {.path = "member/STORE",
     .owner = "backend",
     .contents = "The name of the current backend directory.",
     .if_damaged = "The member refuses to start."},
    {.path = "member/checkpoint-[0-9]*",
     .owner = "catch-up",
     .contents = "A [checkpoint from the leader](slow-cluster.md#a-member-catches-up) during its "
                 "installation.",
     .if_damaged = "A start that needs it is refused."},
    {.path = "member/snap/*.snap.db",
     .owner = "catch-up",
     .contents = "A bbolt file from the leader during its installation.",
     .if_damaged = "A start that needs it is refused."},
    {.path = "member/snap/db",
     .owner = "migration",
     .contents = "[etcd's bbolt file](snap-db.md), from a restore or as a copy of the backend.",
     .if_damaged = "A start that needs it is refused."},
    kSnapDbMarker,
    kRefusedFile,
    kDirectoryIdsFile,
    kLostEntriesFile,
    kQuarantineFile,
    kCompactionFile,
    kGenerationFile,
    {.path = "upgrade-[0-9]*-*",
     .owner = "upgrades",
     .contents = "An empty [marker](kubeadm.md#marker-files) that reveals an older copy "
                 "of `member/`.",
     .survives_replacement = true},
    {.path = "stale-copy",
     .owner = "upgrades",
     .contents = "An empty marker that `member/` was replaced while the member ran.",
     .survives_replacement = true},
    {.path = "proxy",
     .owner = "upgrades",
     .contents = "A [marker](kubeadm.md#marker-files) that blocks etcd, which refuses to start if "
                 "this name exists. kvorum creates it when etcd would miss acknowledged writes.",
     .if_damaged = "It still blocks etcd, but kvorum does not delete it.",
     .survives_replacement = true},
    {.path = "member/LOCK",
     .owner = "startup",
     .contents = "An empty file, locked by the running server.",
     .survives_replacement = true},
    {.path = ".touch",
     .owner = "startup",
     .contents = "A temporary file that tests the write permission.",
     .survives_replacement = true},
    {.path = "member/*.tmp",
     .owner = "any",
     .contents = "Unfinished files, checkpoints and rebuilds, and the socket of a recovery."},
    {.path = "member/wal/*.tmp",
     .owner = "any",
     .contents = "Preallocated segments and unfinished files.",
     .survives_replacement = true},
    {.path = "member/snap/*tmp*", .owner = "any", .contents = "Unfinished snapshots and restores."},
    {.path = "before-recovery*",
     .owner = "`recover-quorum`",
     .contents = "A copy of the data directory from before a [recovery](quorum-loss.md#recover).",
     .survives_replacement = true,
     .set_aside = true},
    {.path = "member/etcd-original*",
     .owner = "migration",
     .contents = "etcd's files from before a [conversion](migrate.md).",
     .set_aside = true},
    {.path = "member/replaced-store*",
     .owner = "migration",
     .contents = "A backend that `snap/db` has replaced.",
     .set_aside = true},
    {.path = "member/store-*.orphaned*",
     .owner = "backend",
     .contents = "A backend that was found without `STORE`.",
     .set_aside = true},
    {.path = "member/store-*.incomplete*",
     .owner = "backend",
     .contents = "An [incomplete backend](corruption.md#an-incomplete-backend) that was rebuilt.",
     .set_aside = true,
     .gauge = {"kvorum_incomplete_backends",
               "The number of RocksDB backends with missing files that the member has rebuilt and "
               "kept."}}};

}  // namespace kvorum::server
