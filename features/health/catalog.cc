// After a change to a row, regenerate the alerts and the table in docs/health.md:
//
//   KVORUM_REWRITE_GENERATED=1 ./dev test -R fault_catalog

#include "features/health/catalog.h"

#include <algorithm>

namespace kvorum::health {
namespace catalog {

using enum AlertScope;
using enum Severity;
using enum Unready;

// clang-format off
constexpr Fault kFaults[] = {
  // The quorum and the members.
  {.code = "no-quorum", .severity = kCritical,
   .page = "docs/quorum-loss.md#start-the-stopped-members",
   .meaning = "No member that responds can complete a linearizable read, or too few members can "
              "write to their disks.",
   .remedy = "Start the stopped members, and check the network between their peer URLs. Only if "
             "too many are permanently lost, or run but log that they have lost entries, run "
             "`kvorumutl recover-quorum --data-dir DIR` on a survivor's host.",
   .unready = kYes, .metric = "etcd_server_has_leader",
   .other_alerts = "etcdNoLeader etcdInsufficientMembers"},
  {.code = "quorum-at-risk", .severity = kWarning,
   .page = "docs/health.md#a-member-is-down",
   .meaning = "Some voting members do not work, and the rest are exactly a majority.",
   .remedy = "Do not restart or upgrade a working member until the others are back.",
   .unready = kYes, .metric = "up", .other_alerts = "etcdMembersDown"},
  {.code = "member-unreachable", .severity = kWarning,
   .page = "docs/health.md#a-member-is-down",
   .meaning = "A member does not respond, or has just started and is still catching up.",
   .remedy = "Start the member if it is stopped. If it runs, check its server log, or add an "
             "address that works from here to --endpoints.",
   .unready = kYes, .metric = "up", .other_alerts = "etcdMembersDown kvorumAutoJoinWaiting"},
  {.code = "member-refuses", .severity = kWarning,
   .page = "docs/kvorumctl.md#how-members-are-found",
   .meaning = "A member is running, but rejects the credentials that the others accept.",
   .remedy = "Give it the same authentication settings as the other members.",
   .needs = kNeedsRestart},
  {.code = "member-unstarted", .severity = kWarning, .page = "docs/members.md#add-a-member",
   .meaning = "A member has never run, or is still receiving its first snapshot.",
   .remedy = "If it is already running, it may still be receiving a snapshot. Otherwise start it "
             "with an empty data directory.",
   .unready = kYes, .metric = "up", .other_alerts = "etcdMembersDown kvorumAutoJoinWaiting"},
  {.code = "member-isolated", .severity = kWarning,
   .page = "docs/health.md#network-links",
   .meaning = "The cluster has a quorum, but a member has no leader.",
   .remedy = "If it has just started, run the command again. Otherwise check the network and TLS "
             "between its peer URLs and the others', and its server log.",
   .unready = kYes, .metric = "etcd_server_has_leader", .other_alerts = "etcdNoLeader"},
  {.code = "member-lagging", .severity = kWarning,
   .page = "docs/slow-cluster.md#a-member-catches-up",
   .meaning = "A member is more than 5,000 entries behind.",
   .remedy = "If it has just started, wait for it to catch up. If the lag does not shrink, check "
             "its disk, CPU and network.",
   .unready = kIfReadsTimeOut, .metric = "etcd_server_proposals_applied_total",
   .other_alerts = "kvorumMemberLagging"},
  {.code = "member-not-serving", .severity = kWarning,
   .page = "docs/slow-cluster.md#a-member-catches-up",
   .meaning = "The cluster has a quorum, but a member fails a linearizable read.",
   .remedy = "If it has just started, run the command again. Otherwise check its disk, its "
             "connection to the leader, and its server log.",
   .unready = kIfReadsTimeOut, .metric = "etcd_server_proposals_applied_total",
   .other_alerts = "kvorumMemberLagging"},
  {.code = "member-slow", .severity = kWarning, .page = "docs/slow-cluster.md#one-member-is-slow",
   .meaning = "The disk, CPU or network of {} is slow.",
   .remedy = "Check that host for other workloads, a CPU limit, a throttled volume or a congested "
             "link. The member's server log names the resource.",
   .condition = "member_slow",
   .alert = {"kvorumMemberSlow", kPerMember, "== 1", "5m",
             "The disk, CPU or network of {{ $labels.instance }} is slow"}},
  {.code = "memory-limit", .severity = kCritical, .page = "docs/limits.md#memory",
   .meaning = "The memory limit of {} is reached, so it rejects puts and large reads.",
   .remedy = "Raise --memory-limit-bytes and any limit of the container, and restart the members "
             "one at a time. Or revoke leases with very many keys, or delete unneeded keys, a few "
             "thousand per request, and run `etcdctl compact REVISION` with the current revision.",
   .needs = kNeedsKeys | kNeedsRestart,
   .condition = "memory_limit",
   .alert = {"kvorumMemoryLimitReached", kPerMember, "== 1", "1m",
             "{{ $labels.instance }} rejects puts, because it has reached its memory limit"}},
  {.code = "member-error", .severity = kWarning, .page = "docs/health.md#conditions",
   .meaning = "Another fault affects {}.",
   .remedy = "Check its server log."},
  {.code = "link-down", .severity = kWarning, .page = "docs/health.md#network-links",
   .meaning = "Two running members cannot connect, in one or both directions.",
   .remedy = "Check the network, DNS and TLS between their peer URLs, in both directions. Their "
             "server logs give the error.",
   .condition = "peer_unreachable", .metric = "kvorum_peer_unreachable",
   .other_alerts = "kvorumPeerLinkDown"},
  {.code = "peer-requests-failing", .severity = kWarning,
   .page = "docs/cluster.md#peers-behind-a-proxy",
   .meaning = "Raft messages reach {}, but requests for /kvorum/* do not. Leader priorities and "
              "--auto-join need them.",
   .remedy = "If a proxy is in front of that member's peer port, let it forward every path. "
             "Otherwise, check that the port accepts new connections.",
   .condition = "peer_requests_failing",
   .alert = {"kvorumPeerRequestsFailing", kPerMember, "== 1", "5m",
             "The requests of {{ $labels.instance }} for /kvorum/* do not reach a connected peer"}},
  {.code = "peer-url-outdated", .severity = kWarning,
   .page = "docs/members.md#an-outdated-peer-url",
   .meaning = "The recorded peer URL of {} does not reach it, but its advertised URL does.",
   .remedy = "If the advertised URL is right, run `etcdctl member update ID --peer-urls=URLS`. If "
             "the recorded URL is right, as during a move, restart the member at that address and "
             "with that URL in --initial-advertise-peer-urls.",
   .needs = kNeedsQuorum | kNeedsRestart,
   .condition = "peer_url_outdated",
   .alert = {"kvorumPeerURLOutdated", kPerMember, "== 1", "5m",
             "The recorded peer URL of {{ $labels.instance }} does not reach it"}},
  {.code = "snapshot-failing", .severity = kWarning,
   .page = "docs/slow-cluster.md#a-snapshot-keeps-failing",
   .meaning = "The leader cannot send a snapshot to {}, which therefore cannot catch up and "
              "provides no redundancy.",
   .remedy = "Check that member's free disk space and its link to the leader. The server logs of "
             "both give the error. The leader retries by itself.",
   .condition = "snapshot_failing",
   .alert = {"kvorumSnapshotFailing", kPerMember, "== 1", "1m",
             "{{ $labels.instance }} cannot send a snapshot to a member that needs one"}},
  {.code = "duplicate-member", .severity = kCritical,
   .page = "docs/members.md#two-processes-with-one-id",
   .meaning = "Two processes use the ID of {}.",
   .remedy = "Stop the clone, and never start a copy of a member's data directory while it can "
             "reach the cluster.",
   .condition = "duplicate_member", .anonymous = "Two processes use one member ID.",
   .alert = {"kvorumDuplicateMember", kPerCluster, "== 1", "0m",
             "Two processes in {{ $labels.job }} use one member ID"}},
  {.code = "learner", .severity = kNotice, .page = "docs/members.md#add-a-learner",
   .meaning = "A member is a learner.",
   .remedy = "To make it a voter, run `etcdctl member promote {id}`.",
   .needs = kNeedsQuorum,
   .unready = kYes},
  {.code = "even-voters", .severity = kNotice, .page = "docs/members.md#add-a-member",
   .meaning = "The number of voting members is even. With two, this is a warning.",
   .remedy = "Add a learner and promote it, or remove a member, so that the number is odd.",
   .metric = "kvorum_cluster_voters", .other_alerts = "kvorumTwoVoters"},

  // Data and disks.
  {.code = "directory-lost", .severity = kCritical,
   .page = "docs/lost-directory.md#rescue-the-data",
   .meaning = "A directory of {} was deleted or replaced, so it no longer votes or accepts "
              "writes.",
   .remedy = "If the directory was moved or unmounted, put it back, and the member resumes. "
             "Otherwise its open files may be the only copy, so first run `etcdctl snapshot save "
             "FILE` at its endpoint. Then restart the member if its directory is back.",
   .replace_if = "If the directory is gone",
   .condition = "directory_lost", .unready = kYes,
   .alert = {"kvorumDirectoryLost", kPerMember, "== 1", "0m",
             "A directory of {{ $labels.instance }} was deleted or replaced"}},
  {.code = "directory-changed", .severity = kCritical,
   .page = "docs/lost-directory.md#a-volume-was-mounted-too-late",
   .meaning = "The data directory of {} has changed, by a second bootstrap or a restore.",
   .remedy = "If a majority was restored, stop the member that rejects it, and restore that from "
             "the same snapshot. If only a minority was restored, replace those members. Without a "
             "restore, check the mounts of all members, because either side may be the empty one. "
             "Stop the members that run without their volumes, mount these, and start them again. "
             "Replace no member before that.",
   .condition = "directory_changed",
   .alert = {"kvorumDirectoryChanged", kPerCluster, "== 1", "0m",
             "A member of {{ $labels.job }} has bootstrapped again, or has missed a restore"}},
  {.code = "disk-stalled", .severity = kCritical, .page = "docs/health.md#stalled-disks",
   .meaning = "A disk of {} has stalled.",
   .remedy = "Thaw the file system if it is frozen, or repair the volume. The member recovers by "
             "itself, and a restart does not help.",
   .condition = "disk_stalled", .unready = kYes,
   .alert = {"kvorumDiskStalled", kPerMember, "== 1", "1m",
             "A disk of {{ $labels.instance }} has stalled"}},
  {.code = "disk-failing", .severity = kCritical, .page = "docs/health.md#stalled-disks",
   .meaning = "A disk of {} rejects writes.",
   .remedy = "If the member has lost access to a directory, restore its owner, mode and attributes "
             "at once, and do not restart or replace the member. Otherwise check the kernel log, "
             "and whether the file system has become read-only. Then repair the volume.",
   .replace_if = "If the volume cannot be repaired",
   .condition = "disk_failing",
   .alert = {"kvorumDiskFailing", kPerMember, "== 1", "1m",
             "A disk of {{ $labels.instance }} rejects writes"}},
  {.code = "state-diverged", .severity = kCritical, .page = "docs/corruption.md#diverged-members",
   .meaning = "The data of {} differs from that of the other members.",
   .remedy = "Save a snapshot of every member, because each may hold writes that the others lack. "
             "Then decide whose data to keep; the majority can be wrong. An outvoted member "
             "sheds its clients meanwhile.",
   .condition = "state_diverged",
   .anonymous = "The members' data differs, and no majority agrees.",
   .alert = {"kvorumStateDiverged", kPerCluster, "== 1", "0m",
             "The members of {{ $labels.job }} have different data"}},
  {.code = "entries-lost", .severity = kWarning,
   .page = "docs/members.md#a-member-has-lost-entries",
   .meaning = "The WAL of {} lacks entries that it acknowledged, so it does not vote until it has "
              "caught up.",
   .remedy = "Start the other members, and do not restart the leader. If they are all running or "
             "permanently lost, and elect no leader, run `kvorumutl recover-quorum --data-dir DIR` "
             "on a survivor's host.",
   .condition = "entries_lost",
   .alert = {"kvorumEntriesLost", kPerMember, "== 1", "1m",
             "{{ $labels.instance }} has lost acknowledged entries, and does not vote"}},
  {.code = "upgrade-unguarded", .severity = kWarning,
   .page = "docs/kubeadm.md#marker-files",
   .meaning = "The marker files of {} cannot be written, so a rollback to an older copy of its "
              "data would go unnoticed.",
   .remedy = "Free space in its data directory, or repair the volume. The member retries by "
             "itself.",
   .condition = "upgrade_unguarded", .metric = "kvorum_upgrade_unguarded",
   .alert = {"kvorumUpgradeUnguarded", kPerMember, "== 1", "1m",
             "{{ $labels.instance }} cannot write the marker files that reveal a rollback of its "
             "data"}},
  {.code = "snap-db-stale", .severity = kWarning, .page = "docs/snap-db.md#failures",
   .meaning = "The file member/snap/db of {} is missing or cannot be refreshed.",
   .remedy = "Free the disk space that the member reports as needed, or repair the volume. The "
             "member retries by itself. Until then, do not recover from that file.",
   .condition = "snap_db_stale",
   .alert = {"kvorumSnapDbStale", kPerMember, "== 1", "5m",
             "The file member/snap/db of {{ $labels.instance }} is missing or outdated"}},
  {.code = "alarm-corrupt", .severity = kCritical, .page = "docs/corruption.md#a-corrupt-alarm",
   .meaning = "A CORRUPT alarm is active.",
   .remedy = "Compare the members with `etcdctl endpoint hashkv --cluster`. Only once their hashes "
             "are equal, run `etcdctl alarm disarm`.",
   .needs = kNeedsQuorum, .replace_if = "If one member differs",
   .unready = kYes, .metric = "etcd_debugging_server_alarms", .other_alerts = "kvorumAlarmActive"},
  {.code = "alarm", .severity = kCritical, .page = "docs/health.md#conditions",
   .meaning = "An unknown alarm is active.",
   .remedy = "Find the cause in the server logs, and then run `etcdctl alarm disarm`.",
   .needs = kNeedsKeys,
   .metric = "etcd_debugging_server_alarms", .other_alerts = "kvorumAlarmActive"},

  // Space.
  {.code = "alarm-nospace", .severity = kCritical, .page = "docs/space.md#the-quota-is-exceeded",
   .meaning = "A NOSPACE alarm is active.",
   .remedy = "Raise --quota-backend-bytes, or delete unneeded keys and discard history with "
             "`etcdctl compact REVISION`.",
   .needs = kNeedsKeys | kNeedsRestart,
   .metric = "etcd_debugging_server_alarms", .other_alerts = "kvorumAlarmActive"},
  {.code = "quota-low", .severity = kWarning, .page = "docs/space.md#the-quota-is-exceeded",
   .meaning = "A database exceeds 90 % of its quota.",
   .remedy = "Raise --quota-backend-bytes. Alternatively, delete unneeded keys, discard history "
             "with `etcdctl compact REVISION`, and then run `etcdctl defrag --cluster`.",
   .needs = kNeedsKeys | kNeedsRestart,
   .metric = "etcd_mvcc_db_total_size_in_bytes", .other_alerts = "etcdDatabaseQuotaLowSpace"},
  {.code = "prefix-quota-low", .severity = kWarning, .page = "docs/space.md#quotas-by-prefix",
   .meaning = "A prefix exceeds 90 % of its quota, or a child of --prefix-quota-each has "
              "reached 80 %.",
   .remedy = "Raise --prefix-quota or --prefix-quota-each, or find the largest keys with "
             "`kvorumctl usage` and delete some.",
   .needs = kNeedsKeys | kNeedsRestart,
   .metric = "kvorum_prefix_quota_used_bytes", .other_alerts = "kvorumPrefixQuotaLowSpace"},
  {.code = "key-history-large", .severity = kNotice,
   .page = "docs/space.md#a-key-is-rewritten-in-a-loop",
   .meaning = "Half of the quota is in use, and the history of one key takes a tenth of it.",
   .remedy = "Find the client that rewrites the key with `kvorumctl top`, and stop it. The next "
             "compaction then discards the history.",
   .metric = "etcd_mvcc_db_total_size_in_bytes", .other_alerts = "etcdExcessiveDatabaseGrowth"},
  {.code = "fragmented", .severity = kNotice, .page = "docs/space.md#the-quota-is-exceeded",
   .meaning = "At least half of a database, and 100 MiB, is unused, and --auto-maintenance is "
              "off.",
   .remedy = "Run `etcdctl defrag --cluster` to release it.",
   .needs = kNeedsQuorum},
  {.code = "disk-full", .severity = kCritical, .page = "docs/space.md#the-disk-is-full",
   .meaning = "A member rejects writes because its disk is full.",
   .remedy = "Free or add disk space. Never delete files in the data directory. The member then "
             "accepts writes again, without a restart.",
   .unready = kIfReadsTimeOut, .metric = "kvorum_disk_free_bytes",
   .other_alerts = "kvorumDiskLowSpace"},
  {.code = "disk-low", .severity = kWarning, .page = "docs/space.md#disk-space",
   .meaning = "A disk has less than 1 GB free.",
   .remedy = "Free or add disk space. Never delete files in the data directory.",
   .metric = "kvorum_disk_free_bytes", .other_alerts = "kvorumDiskLowSpace"},
  {.code = "inodes-exhausted", .severity = kCritical, .page = "docs/health.md#inodes",
   .meaning = "A disk has fewer than 16 free inodes.",
   .remedy = "Check `df -i`, and delete other programs' files or grow the file system. Never "
             "delete files in the data directory.",
   .unready = kIfReadsTimeOut, .metric = "kvorum_disk_free_inodes",
   .alert = {"kvorumInodesExhausted", kPerMember, "< 16", "1m",
             "{{ $labels.instance }} has run out of inodes for its {{ $labels.part }} directory"}},
  {.code = "inodes-low", .severity = kWarning, .page = "docs/health.md#inodes",
   .meaning = "A disk has fewer than 1,000 free inodes.",
   .remedy = "Check `df -i`, and delete other programs' files or grow the file system. Never "
             "delete files in the data directory.",
   .metric = "kvorum_disk_free_inodes",
   .alert = {"kvorumInodesLow", kPerMember, "< 1000", "5m",
             "{{ $labels.instance }} has only {{ $value }} free inodes for its {{ $labels.part "
             "}} directory"}},

  // Replacements and priorities.
  {.code = "replacement-waiting", .severity = kWarning,
   .page = "docs/auto-join.md#spares-and-replacements",
   .meaning = "A voter is dead, and its replacement has not begun.",
   .remedy = "If the member is still running, repair its connection to the leader. Otherwise, "
             "start a new host with the same settings. If a new host is running, its server log "
             "says why it has not reached the leader.",
   .needs = kNeedsQuorum,
   .metric = "kvorum_auto_join_dead_voters",
   .alert = {"kvorumReplacementStuck", kPerMember, "> 0", "15m",
             "The leader {{ $labels.instance }} has not replaced a dead voter"}},
  {.code = "replacement-running", .severity = kWarning,
   .page = "docs/auto-join.md#spares-and-replacements",
   .meaning = "A voter is dead, and its replacement has not ended.",
   .remedy = "Wait, and do not restart a working member until the replacement has ended. If "
             "another finding shows that the successor cannot catch up, repair or stop its host.",
   .needs = kNeedsQuorum,
   .metric = "kvorum_auto_join_dead_voters", .other_alerts = "kvorumReplacementStuck"},
  {.code = "size-below-target", .severity = kWarning,
   .page = "docs/auto-join.md#spares-and-replacements",
   .meaning = "There are fewer voters than --auto-join-size.",
   .remedy = "Start more hosts with the same settings, unless they are already joining.",
   .needs = kNeedsQuorum,
   .metric = "kvorum_cluster_voters",
   .alert = {"kvorumBelowTargetSize", kPerMember, "< kvorum_auto_join_size", "15m",
             "The cluster of {{ $labels.instance }} has fewer voters than --auto-join-size"}},
  {.code = "size-above-target", .severity = kWarning,
   .page = "docs/auto-join.md#spares-and-replacements",
   .meaning = "There are more voters than --auto-join-size. One too many is a notice.",
   .remedy = "Unless a replacement is in progress, remove the surplus with `etcdctl member "
             "remove ID`, beginning with any dead voter, or raise the size on all members.",
   .needs = kNeedsQuorum},
  {.code = "newcomer-waiting", .severity = kNotice,
   .page = "docs/auto-join.md#spares-and-replacements",
   .meaning = "A spare waits to join.",
   .remedy = "A spare needs no action, and joins when a voter is dead, drained or removed."},
  {.code = "newcomer-rejected", .severity = kWarning,
   .page = "docs/auto-join.md#spares-and-replacements",
   .meaning = "A newcomer is not a spare, because it could not join if a place were free.",
   .remedy = "Follow the `next-step` in its server log, and correct the settings of future hosts.",
   .metric = "kvorum_auto_join_waiting", .other_alerts = "kvorumAutoJoinWaiting"},
  {.code = "replaced-copy", .severity = kNotice,
   .page = "docs/files.md#set-aside-directories",
   .meaning = "A member keeps a set-aside directory with old data.",
   .remedy = "Delete the copy once the cluster is healthy and has all the data that you need.",
   .metric = "kvorum_auto_join_replaced_copies",
   .alert = {"kvorumReplacedCopy", kPerMember, "> 0", "1h",
             "{{ $labels.instance }} was replaced while it was unreachable, and keeps its old "
             "data"}},
  {.code = "leader-not-preferred", .severity = kNotice,
   .page = "docs/failure-domains.md#when-the-leadership-moves",
   .meaning = "A voter has a higher priority than the leader.",
   .remedy = "The leadership moves by itself to a preferred member that is healthy and has caught "
             "up.",
   .metric = "kvorum_leader_priority", .other_alerts = "kvorumLeaderOfLastResort"},

  // The backup and the audit log.
  {.code = "backup-behind", .severity = kWarning,
   .page = "docs/backup.md#when-the-backup-is-behind",
   .meaning = "The continuous backup is more than 60 seconds behind.",
   .remedy = "Check the members' server logs and the target. Until the backup has caught up, save "
             "snapshots with `etcdctl snapshot save FILE`.",
   .metric = "kvorum_backup_age_seconds",
   // The highest age counts, because an isolated member sees no new writes.
   .alert = {"kvorumBackupBehind", kPerCluster, "> 60", "5m",
             "The backup of {{ $labels.job }} lacks the writes of the last {{ $value | "
             "humanizeDuration }}"},
   .other_alerts = "kvorumBackupFarBehind"},
  {.code = "backup-failing", .severity = kWarning,
   .page = "docs/backup.md#when-the-backup-is-behind",
   .meaning = "A member's last backup operation failed, or its first check of the target has "
              "lasted 10 seconds.",
   .remedy = "Check the target, its free space and the credentials. The members retry by "
             "themselves.",
   .metric = "kvorum_backup_failures_total", .other_alerts = "kvorumBackupFailing"},
  {.code = "backup-gap", .severity = kWarning, .page = "docs/backup.md#when-the-backup-has-a-gap",
   .meaning = "Some revisions are missing from the backup. After an hour, this is a notice.",
   .remedy = "Start any stopped member, which may still have the writes. `kvorumutl backup list "
             "URL` shows the restorable ranges. A new base snapshot protects the current data, and "
             "the warning ends after an hour.",
   .metric = "kvorum_backup_recent_gap", .other_alerts = "kvorumBackupGap"},
  {.code = "backup-key-mismatch", .severity = kWarning, .page = "docs/backup.md#encryption",
   .meaning = "A member lacks the backup's key and refuses to upload, its key file is unusable, or "
              "another member uploads without encryption.",
   .remedy = "Give every member the same --backup-key-file. Members reread the file within a "
             "minute; restart those that lack the flag or run 0.5.0 or earlier. A member that "
             "lacks the backup's key uploads nothing.",
   .needs = kNeedsRestart,
   .metric = "kvorum_backup_key_mismatch",
   .alert = {"kvorumBackupKeyMismatch", kPerMember, "> 0", "5m",
             "The backup keys of {{ $labels.instance }} do not match its backup"}},
  {.code = "backup-timeline-vanished", .severity = kWarning,
   .page = "docs/backup.md#when-a-timeline-is-lost-or-shared",
   .meaning = "The cluster's timeline has vanished from the target.",
   .remedy = "Check that the target is mounted, that --backup-url is right, and that no lifecycle "
             "rule deletes objects. Then delete the directory v1/TIMELINE/notice of the current "
             "timeline from the target.",
   .metric = "kvorum_backup_timeline_vanished",
   .alert = {"kvorumBackupTimelineVanished", kPerCluster, "> 0", "1m",
             "A backup timeline of {{ $labels.job }} has vanished from its target"}},
  {.code = "backup-timeline-forked", .severity = kWarning,
   .page = "docs/backup.md#when-a-timeline-is-lost-or-shared",
   .meaning = "A clone has continued the timeline, or the cluster was reverted.",
   .remedy = "Either a copy of the cluster has used the same --backup-url, or this cluster was "
             "reverted and has lost those writes. Stop any copy. Then delete the directory "
             "v1/TIMELINE/notice of the current timeline from the target.",
   .metric = "kvorum_backup_timeline_forked",
   .alert = {"kvorumBackupTimelineForked", kPerCluster, "> 0", "1m",
             "A backup timeline of {{ $labels.job }} has writes that the cluster lacks"}},
  {.code = "backup-target-shared", .severity = kWarning,
   .page = "docs/backup.md#when-a-timeline-is-lost-or-shared",
   .meaning = "Another cluster has a newer timeline in the target.",
   .remedy = "Give the other cluster its own --backup-url, and move its timeline out of the "
             "target. Until then, restore only by the name of a timeline.",
   .metric = "kvorum_backup_target_shared",
   .alert = {"kvorumBackupTargetShared", kPerCluster, "> 0", "5m",
             "Another cluster has a newer timeline in the backup target of {{ $labels.job }}"}},
  {.code = "backup-time-ahead", .severity = kWarning, .page = "docs/backup.md#clocks",
   .meaning = "The times in the backup are more than an hour ahead of the clock.",
   .remedy = "Correct the member's clock. If it is right, an earlier clock was ahead: move the "
             "timeline out of the target, and the cluster starts a new one.",
   .metric = "kvorum_backup_time_ahead_seconds",
   .alert = {"kvorumBackupTimeAhead", kPerMember, "> 3600", "5m",
             "The times in the backup are ahead of the clock of {{ $labels.instance }}"}},
  {.code = "backup-drill-failed", .severity = kWarning,
   .page = "docs/backup.md#when-a-drill-fails-or-is-old",
   .meaning = "The last restore drill did not verify the backup.",
   .remedy = "Fix the cause and run the drill again. Until it succeeds, save snapshots with "
             "`etcdctl snapshot save FILE`.",
   .metric = "kvorum_backup_drill_failed",
   .alert = {"kvorumBackupDrillFailed", kPerCluster, "> 0", "5m",
             "The last restore drill did not verify the backup of {{ $labels.job }}"}},
  {.code = "backup-drill-old", .severity = kWarning,
   .page = "docs/backup.md#when-a-drill-fails-or-is-old",
   .meaning = "The last verified restore is more than three days old.",
   .remedy = "Check that the timer or CronJob of the restore drill runs, and that it can write to "
             "the target.",
   .metric = "kvorum_backup_last_verified_timestamp_seconds",
   .other_alerts = "kvorumBackupDrillOld"},
  {.code = "audit-failing", .severity = kWarning, .page = "docs/health.md#the-audit-log",
   .meaning = "The audit log of {} cannot be written.",
   .remedy = "Free space on the audit log's disk, or thaw or repair it. If the log goes to "
             "standard output, check its reader. The member recovers by itself.",
   .condition = "audit_failing",
   .alert = {"kvorumAuditFailing", kPerMember, "== 1", "1m",
             "{{ $labels.instance }} cannot write its audit log"},
   .other_alerts = "kvorumAuditBlockingWrites"},

  // TLS.
  {.code = "certificate-expired", .severity = kCritical,
   .page = "docs/tls.md#renew-the-certificates",
   .meaning = "A certificate has expired. For a CA whose bundle also has a valid one, this is a "
              "notice.",
   .remedy = "Renew it and replace the file. New connections use it without a restart.",
   .metric = "kvorum_certificate_expiration_timestamp_seconds",
   .other_alerts = "kvorumCertificateExpiryImminent"},
  {.code = "certificate-expiring", .severity = kWarning,
   .page = "docs/tls.md#renew-the-certificates",
   .meaning = "A certificate expires within 30 days. Within 7 days, this is critical.",
   .remedy = "Renew it and replace the file. New connections use it without a restart.",
   .metric = "kvorum_certificate_expiration_timestamp_seconds",
   .other_alerts = "kvorumCertificateExpiring kvorumCertificateExpiryImminent"},
  {.code = "certificate-not-yet-valid", .severity = kCritical,
   .page = "docs/tls.md#renew-the-certificates",
   .meaning = "A certificate's validity has not begun. For a CA, this is a warning.",
   .remedy = "Check the clocks of this host, the members and the issuer."},
  {.code = "client-certificate-expiring", .severity = kWarning,
   .page = "docs/tls.md#client-certificates",
   .meaning = "A client is connected with a certificate that expires soon or has expired.",
   .remedy = "Give the client a renewed certificate, and restart it or let it reconnect.",
   .metric = R"(kvorum_remote_certificate_problem{problem="certificate_expiring"})",
   .alert = {"kvorumClientCertificateExpiring", kPerMember, "== 1", "10m",
             "The client {{ $labels.subject }} at {{ $labels.address }} needs a new certificate"}},
  {.code = "certificate-ca-retiring", .severity = kWarning, .page = "docs/tls.md#rotate-the-ca",
   .meaning = "A connected client's certificate depends on a CA that is being retired.",
   .remedy = "Give the client a certificate of the new CA, and restart it or let it reconnect. Do "
             "not run `kvorum-certs retire-ca` before that.",
   .metric = R"(kvorum_remote_certificate_problem{problem="certificate_ca_retiring"})",
   .alert = {"kvorumClientCARetiring", kPerMember, "== 1", "1h",
             "The client {{ $labels.subject }} at {{ $labels.address }} still uses an old CA"}},
  {.code = "certificate-address-mismatch", .severity = kWarning,
   .page = "docs/tls.md#the-source-address-of-a-peer",
   .meaning = "A member rejects a peer whose source address does not match its certificate.",
   .remedy = "Add that address to the peer's certificate, or correct the DNS records of its names. "
             "If the certificate belongs to no member, stop that host or revoke it.",
   .metric = R"(kvorum_remote_certificate_problem{problem="certificate_address_mismatch"})",
   .alert = {"kvorumPeerAddressMismatch", kPerMember, "== 1", "5m",
             "{{ $labels.instance }} rejects {{ $labels.subject }} from {{ $labels.address }}"}},
  {.code = "tls-reload-failing", .severity = kWarning, .page = "docs/tls.md#unusable-files",
   .meaning = "A TLS file of {} cannot be loaded.",
   .remedy = "Repair the file, which the member then loads by itself. Do not restart the member "
             "before that, because it needs the file to start.",
   .condition = "tls_reload_failing", .metric = R"(kvorum_tls_reload_failing{kind!="crl"})",
   .alert = {"kvorumTlsReloadFailing", kPerMember, "== 1", "5m",
             "{{ $labels.instance }} cannot load {{ $labels.path }}"}},
  {.code = "crl-unusable", .severity = kCritical, .page = "docs/tls.md#unusable-files",
   .meaning = "A CRL of {} cannot be loaded.",
   .remedy = "Repair the file, which the member then loads by itself.",
   .condition = "crl_unusable", .metric = R"(kvorum_tls_reload_failing{kind="crl"})",
   .alert = {"kvorumCrlUnusable", kPerMember, "== 1", "1m",
             "{{ $labels.instance }} cannot load the CRL {{ $labels.path }}"}},

  // Settings and versions.
  {.code = "setting-ineffective", .severity = kWarning,
   .page = "docs/configuration.md#doubtful-settings",
   .meaning = "A setting of {} does not do its job.",
   .remedy = "Correct the setting, run `kvorum --check-config` with the member's flags and "
             "variables, and restart the member.",
   .needs = kNeedsRestart,
   .condition = "setting_ineffective", .metric = "kvorum_ineffective_settings",
   .alert = {"kvorumSettingIneffective", kPerMember, "> 0", "5m",
             "A setting of {{ $labels.instance }} leaves a protection without effect"}},
  {.code = "backup-partial", .severity = kWarning, .page = "docs/backup.md#continuous-backup",
   .meaning = "Only some members have --backup-url.",
   .remedy = "Run kvorum with the same --backup-url on every member, so that the backup continues "
             "after any failure.",
   .needs = kNeedsRestart},
  {.code = "backup-timelines-differ", .severity = kWarning,
   .page = "docs/backup.md#continuous-backup",
   .meaning = "The members use different backup timelines, as when a directory is not shared.",
   .remedy = "If this persists, check that --backup-url leads to the same storage on every "
             "member; a file URL needs a shared volume.",
   .metric = "kvorum_backup_timelines_differ",
   .alert = {"kvorumBackupTimelinesDiffer", kPerCluster, "> 0", "15m",
             "The members of {{ $labels.job }} use different backup timelines"}},
  {.code = "trust-differs", .severity = kWarning,
   .page = "docs/configuration.md#settings-that-must-agree",
   .meaning = "The members trust different CAs, or revoke different certificates.",
   .remedy = "Install the current file on every member, which reloads it within seconds. An older "
             "file may accept a revoked certificate or a retired CA."},
  {.code = "settings-differ", .severity = kWarning,
   .page = "docs/configuration.md#settings-that-must-agree",
   .meaning = "The members differ in another setting that must be equal on all of them.",
   .remedy = "Set the same value on every member, and restart the changed ones one at a time.",
   .needs = kNeedsRestart},
  {.code = "replacement-settings-differ", .severity = kWarning,
   .page = "docs/auto-join.md#spares-and-replacements",
   .meaning = "The members differ in --auto-join-size or --auto-join-replace-after.",
   .remedy = "Run kvorum with the same values on all members, and restart them one at a time.",
   .needs = kNeedsRestart},
  {.code = "quota-differs", .severity = kNotice, .page = "docs/space.md#quota-and-compaction",
   .meaning = "The members have different quotas.",
   .remedy = "Set the same --quota-backend-bytes on every member.",
   .needs = kNeedsRestart},
  {.code = "mixed-versions", .severity = kNotice, .page = "docs/compatibility.md#mixed-clusters",
   .meaning = "The members run different programs or versions.",
   .remedy = "This is supported. Finish the upgrade or migration one member at a time.",
   .needs = kNeedsRestart},
  {.code = "downgrade", .severity = kNotice, .page = "docs/migrate.md#downgrade-to-etcd-36",
   .meaning = "A downgrade is in progress.",
   .remedy = "Replace the remaining members' programs, or run `etcdctl downgrade cancel`.",
   .needs = kNeedsQuorum | kNeedsRestart},

  // The given endpoints.
  {.code = "different-cluster", .severity = kCritical,
   .page = "docs/health.md#wrong-endpoints",
   .meaning = "The given endpoints belong to more than one cluster.",
   .remedy = "Correct the list of endpoints. If that server should be a member, stop it, keep a "
             "copy of its data, and add it again as a new member."},
  {.code = "removed-member", .severity = kWarning, .page = "docs/health.md#wrong-endpoints",
   .meaning = "A given endpoint is served by a former member.",
   .remedy = "If it has been removed, stop it and delete it from the clients' endpoints."},
  {.code = "endpoint-failed", .severity = kNotice,
   .page = "docs/health.md#a-member-is-down",
   .meaning = "A given endpoint failed, and no missing member advertises it.",
   .remedy = "Start its server, or read its server log. Delete it from --endpoints only if its "
             "member was removed."},
  {.code = "members-unknown", .severity = kWarning,
   .page = "docs/kvorumctl.md#how-members-are-found",
   .meaning = "No endpoint returned the member list. A learner does not serve it, and can only "
              "relay the request to its leader.",
   .remedy = "Add a voting member to --endpoints."},
  {.code = "member-incomplete", .severity = kWarning,
   .page = "docs/kvorumctl.md#how-members-are-found",
   .meaning = "A member failed to report its disks and certificates. For a member whose role is "
              "`running`, this is a notice.",
   .remedy = "Run the command again, with a higher --command-timeout if it timed out."},
  {.code = "member-relayed", .severity = kWarning,
   .page = "docs/kvorumctl.md#how-members-are-found",
   .meaning = "A member responds only through the relay, although another member's advertised URL "
              "works from this host. This is a notice if the only such URLs are loopback "
              "addresses in --endpoints, which may be tunnels.",
   .remedy = "If it has just started, check again. Otherwise, correct its --advertise-client-urls "
             "or the network, provided that clients on this host should reach it."},
};
// clang-format on

}  // namespace catalog

const char* SeverityName(Severity severity) {
  if (severity == Severity::kNotice) return "notice";
  return severity == Severity::kWarning ? "warning" : "critical";
}

std::span<const Fault> Faults() { return catalog::kFaults; }

const Fault& FaultWithCode(std::string_view code) {
  const auto fault = std::ranges::find(Faults(), code, &Fault::code);
  return fault == Faults().end() ? FaultWithCode("member-error") : *fault;
}

const Fault& FaultOfCondition(std::string_view condition) {
  const auto fault = std::ranges::find(Faults(), condition, &Fault::condition);
  return fault == Faults().end() || condition.empty() ? FaultWithCode("member-error") : *fault;
}

}  // namespace kvorum::health
