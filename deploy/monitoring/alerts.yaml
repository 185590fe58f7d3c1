# Prometheus alerting rules. A rule has the name of etcd's rule if it has the same meaning.
# The scrape job's name must contain "etcd" or "kvorum", and each job must scrape one cluster,
# with one target for each member or spare and no other targets.
groups:
  - name: kvorum
    rules:
      # Learners and processes that wait to join, such as spares, do not vote. Only a running kvorum
      # member knows the number of voters, so otherwise every target counts. A voter that has a
      # leader disproves the loss; a learner may still name a leader that is gone.
      - alert: etcdInsufficientMembers
        expr: |
          (
            sum by (job) (up{job=~".*(etcd|kvorum).*"} unless on (job, instance)
              (etcd_server_is_learner{job=~".*(etcd|kvorum).*"} == 1 or kvorum_auto_join_waiting == 1))
            or 0 * count by (job) (up{job=~".*(etcd|kvorum).*"})
          ) <= (max by (job) (kvorum_cluster_voters) or count by (job) (up{job=~".*(etcd|kvorum).*"})) / 2
          unless on (job) (etcd_server_has_leader{job=~".*(etcd|kvorum).*"} == 1
            unless on (job, instance) etcd_server_is_learner{job=~".*(etcd|kvorum).*"} == 1)
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has lost quorum and cannot accept writes"
          description: "Reachable voters: {{ $value }}. Start the others; see docs/quorum-loss.md#start-the-stopped-members."
      - alert: etcdMembersDown
        expr: up{job=~".*(etcd|kvorum).*"} == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} is unreachable"
          description: "Start the member, and keep its data. See docs/health.md#a-member-is-down."
      - alert: etcdNoLeader
        expr: etcd_server_has_leader{job=~".*(etcd|kvorum).*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} has no leader"
          description: "Run kvorumctl status. See docs/quorum-loss.md#start-the-stopped-members."
      - alert: etcdHighNumberOfLeaderChanges
        expr: |
          max by (job) (increase(etcd_server_leader_changes_seen_total{job=~".*(etcd|kvorum).*"}[15m])) >= 4
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} had {{ $value }} leader changes in 15 minutes"
          description: "Check for high disk latency, network latency or CPU load. See docs/slow-cluster.md#the-leader-keeps-changing."
      - alert: etcdHighNumberOfFailedProposals
        expr: rate(etcd_server_proposals_failed_total{job=~".*(etcd|kvorum).*"}[15m]) > 5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} has {{ $value }} failed Raft proposals per second"
      - alert: etcdHighNumberOfFailedGRPCRequests
        expr: |
          sum by (job, instance, grpc_service, grpc_method) (rate(grpc_server_handled_total{job=~".*(etcd|kvorum).*",
            grpc_code=~"Unknown|FailedPrecondition|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded"}[5m]))
            / sum by (job, instance, grpc_service, grpc_method) (rate(grpc_server_handled_total{job=~".*(etcd|kvorum).*"}[5m]))
            > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of {{ $labels.grpc_method }} requests are failing on {{ $labels.instance }}"
      - alert: etcdGRPCRequestsSlow # Requires --metrics=extensive
        expr: |
          histogram_quantile(0.99, sum by (job, instance, grpc_method, le) (rate(
            grpc_server_handling_seconds_bucket{job=~".*(etcd|kvorum).*", grpc_type="unary", grpc_method!="Defragment"}[5m])))
            > 0.15
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 latency of {{ $labels.grpc_method }} requests on {{ $labels.instance }} is {{ $value }} s"
      - alert: etcdMemberCommunicationSlow
        expr: |
          histogram_quantile(0.99, rate(etcd_network_peer_round_trip_time_seconds_bucket{job=~".*(etcd|kvorum).*"}[5m]))
            > 0.15
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 round-trip time from {{ $labels.instance }} to member {{ $labels.To }} is {{ $value }} s"
      - alert: etcdHighFsyncDurations
        expr: |
          histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*(etcd|kvorum).*"}[5m]))
            > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 WAL fsync latency on {{ $labels.instance }} is {{ $value }} s"
          description: "See docs/slow-cluster.md."
      - alert: etcdHighCommitDurations
        expr: |
          histogram_quantile(0.99, rate(etcd_disk_backend_commit_duration_seconds_bucket{job=~".*(etcd|kvorum).*"}[5m]))
            > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 backend commit latency on {{ $labels.instance }} is {{ $value }} s"
      - alert: etcdDatabaseQuotaLowSpace
        expr: |
          etcd_mvcc_db_total_size_in_bytes{job=~".*(etcd|kvorum).*"} / etcd_server_quota_backend_bytes > 0.9
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is using {{ $value | humanizePercentage }} of its backend quota"
          description: "Writes are rejected when the quota is exceeded. See docs/space.md#the-quota-is-exceeded."
      - alert: etcdExcessiveDatabaseGrowth
        expr: |
          predict_linear(etcd_mvcc_db_total_size_in_bytes{job=~".*(etcd|kvorum).*"}[4h], 4 * 3600)
            > etcd_server_quota_backend_bytes
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} will exceed its backend quota within four hours at the current growth rate"
      - alert: kvorumPrefixQuotaLowSpace
        expr: |
          max by (job, prefix) (kvorum_prefix_quota_used_bytes{parent!=""} / kvorum_prefix_quota_limit_bytes) >= 0.8
            or max by (job, prefix) (kvorum_prefix_quota_used_bytes / kvorum_prefix_quota_limit_bytes) > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.prefix }} in {{ $labels.job }} is using {{ $value | humanizePercentage }} of its quota"
          description: "Run kvorumctl usage for the prefix. See docs/space.md#quotas-by-prefix."
      - alert: kvorumQuotaAlarmRecurring
        expr: |
          sum by (job) (increase(kvorum_auto_maintenance_actions_total{action="disarm", result="success"}[1h])) > 3
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} keeps exceeding its backend quota, and rejects writes until it has recovered"
          description: "Raise the quota or shorten the retention. See docs/space.md#when-writes-still-fail."
      - alert: kvorumAutoMaintenanceFailing
        expr: increase(kvorum_auto_maintenance_actions_total{result="failure"}[5m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps failing to {{ $labels.action }} automatically"
          description: "Check its server log and its free disk space. See docs/space.md#automatic-maintenance."
      - alert: kvorumAutoJoinWaiting # A waiting member is up, so etcdMembersDown does not fire.
        expr: kvorum_auto_join_waiting == 1 unless kvorum_auto_join_spare == 1
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is waiting to join a cluster"
          description: "Its server log gives the reason and the next step. See docs/auto-join.md#a-member-keeps-waiting."
      - alert: kvorumDamagedCopy
        expr: kvorum_auto_join_damaged_copy == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has replaced itself because its files were damaged"
          description: "Check its disk and delete the damaged copy, which blocks another repair. See docs/auto-join.md#damaged-files."
      - alert: kvorumLeaderOfLastResort
        expr: etcd_server_is_leader == 1 and kvorum_leader_priority == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} leads although its priority is 0"
          description: "kvorumctl status shows why no other member takes over. See docs/failure-domains.md#leader-priority."
      - alert: kvorumBackendRebuilt
        expr: kvorum_incomplete_backends > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has rebuilt its backend because a file was missing or cut short"
          description: "Check its disk and delete member/store-N.incomplete. See docs/corruption.md#an-incomplete-backend."
      - alert: kvorumBackupFarBehind
        expr: max by (job) (kvorum_backup_age_seconds) > 3600
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The backup of {{ $labels.job }} is more than an hour behind"
          description: "Save a snapshot, and run kvorumctl status. See docs/backup.md#when-the-backup-is-behind."
      - alert: kvorumBackupFailing
        expr: increase(kvorum_backup_failures_total[5m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps failing to access its backup"
          description: "Its server log gives the error. See docs/backup.md#when-the-backup-is-behind."
      - alert: kvorumBackupGap
        expr: sum by (job) (kvorum_backup_recent_gap) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The backup of {{ $labels.job }} has a gap, whose revisions cannot be restored"
          description: "kvorumutl backup list shows the restorable ranges. See docs/backup.md#when-the-backup-has-a-gap."
      - alert: kvorumBackupDrillOld # A backup that has never been verified has the timestamp 0.
        expr: time() - max by (job) (kvorum_backup_last_verified_timestamp_seconds > 0) > 259200
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last verified restore of {{ $labels.job }} is more than three days old"
          description: "Check the timer or the CronJob of the drill. See docs/backup.md#when-a-drill-fails-or-is-old."
      - alert: kvorumAuditRecordsLost
        expr: increase(kvorum_audit_lost_records_total[15m]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has lost records of its audit log"
          description: "The disk of the audit log is full, failing or too slow. See docs/health.md#the-audit-log."
      - alert: kvorumAuditRejectingWrites
        expr: increase(kvorum_audit_rejected_requests_total[5m]) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects writes because it cannot write its audit log"
          description: "The disk of the audit log is full, failing or too slow. See docs/health.md#the-audit-log."
      - alert: kvorumDiskLowSpace
        expr: kvorum_disk_free_bytes < 1e9
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has only {{ $value | humanize1024 }}B of free disk space for its {{ $labels.part }} directory"
          description: "See docs/space.md#the-disk-is-full."
      - alert: kvorumAuditBlockingWrites
        expr: |
          kvorum_health_condition{condition="audit_failing"} * ignoring (condition) kvorum_audit_strict == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} accepts no writes, because its audit log is strict and cannot be written"
          description: "Run kvorumctl status. See docs/health.md#the-audit-log."
      - alert: kvorumAlarmActive
        expr: max by (job, alarm_type) (etcd_debugging_server_alarms{job=~".*(etcd|kvorum).*"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} rejects writes because of a {{ $labels.alarm_type }} alarm"
          description: "Run kvorumctl status. See docs/space.md#the-quota-is-exceeded, or docs/corruption.md#a-corrupt-alarm."
      - alert: kvorumTwoVoters
        expr: max by (job) (kvorum_cluster_voters) == 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has two voting members, so the failure of either stops it"
          description: "Add a third voting member. See docs/health.md#cluster-size."
      - alert: kvorumPeerLinkDown # A peer that is down exports no etcd_server_id.
        expr: |
          (avg_over_time(kvorum_peer_unreachable[1m]) and on (job, server_id) etcd_server_id{job=~".*(etcd|kvorum).*"}) > 0.5
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot connect to member {{ $labels.server_id }}, which is running"
          description: "Check the network, DNS and TLS between their peer URLs. See docs/health.md#network-links."
      - alert: kvorumMemberLagging # The offset makes up for scrapes at different times.
        expr: |
          max by (job) (etcd_server_proposals_committed_total{job=~".*(etcd|kvorum).*"} offset 1m)
            - on (job) group_right etcd_server_proposals_applied_total{job=~".*(etcd|kvorum).*"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is more than a minute behind in applying Raft entries"
          description: "Check its disk, CPU and network. See docs/slow-cluster.md#a-member-catches-up."
      - alert: kvorumFewDescriptors
        expr: process_open_fds{job=~".*(etcd|kvorum).*"} / process_max_fds > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is using {{ $value | humanizePercentage }} of its file descriptor limit"
      - alert: kvorumCertificateExpiring
        expr: (kvorum_certificate_expiration_timestamp_seconds - time()) / 86400 < 30
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The certificate {{ $labels.subject }} in --{{ $labels.flag }} of {{ $labels.instance }} expires in {{ $value | printf \"%.0f\" }} days"
          description: "Renew the certificate. See docs/tls.md#renew-the-certificates."
      - alert: kvorumCertificateExpiryImminent
        expr: (kvorum_certificate_expiration_timestamp_seconds - time()) / 86400 < 7
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "The certificate {{ $labels.subject }} in --{{ $labels.flag }} of {{ $labels.instance }} has expired or expires within 7 days"
          description: "TLS handshakes fail with an expired certificate. See docs/tls.md#renew-the-certificates."
      # The remaining rules are generated from features/health/catalog.cc.
      - alert: kvorumMemberSlow
        expr: kvorum_health_condition{condition="member_slow"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk, CPU or network of {{ $labels.instance }} is slow"
          description: "Run `kvorumctl status` for details. Check that host for other workloads, a CPU limit, a throttled volume or a congested link. The member's server log names the resource. See docs/slow-cluster.md#one-member-is-slow."
      - alert: kvorumMemoryLimitReached
        expr: kvorum_health_condition{condition="memory_limit"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects puts, because it has reached its memory limit"
          description: "Run `kvorumctl status` for details. Raise --memory-limit-bytes and any limit of the container, and restart the members one at a time. Or revoke leases with very many keys, or delete unneeded keys, a few thousand per request, and run `etcdctl compact REVISION` with the current revision. See docs/limits.md#memory."
      - alert: kvorumPeerRequestsFailing
        expr: kvorum_health_condition{condition="peer_requests_failing"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The requests of {{ $labels.instance }} for /kvorum/* do not reach a connected peer"
          description: "Run `kvorumctl status` for details. If a proxy is in front of that member's peer port, let it forward every path. Otherwise, check that the port accepts new connections. See docs/cluster.md#peers-behind-a-proxy."
      - alert: kvorumPeerURLOutdated
        expr: kvorum_health_condition{condition="peer_url_outdated"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The recorded peer URL of {{ $labels.instance }} does not reach it"
          description: "Run `kvorumctl status` for details. If the advertised URL is right, run `etcdctl member update ID --peer-urls=URLS`. If the recorded URL is right, as during a move, restart the member at that address and with that URL in --initial-advertise-peer-urls. See docs/members.md#an-outdated-peer-url."
      - alert: kvorumSnapshotFailing
        expr: kvorum_health_condition{condition="snapshot_failing"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot send a snapshot to a member that needs one"
          description: "Run `kvorumctl status` for details. Check that member's free disk space and its link to the leader. The server logs of both give the error. The leader retries by itself. See docs/slow-cluster.md#a-snapshot-keeps-failing."
      - alert: kvorumDuplicateMember
        expr: max by (job) (kvorum_health_condition{condition="duplicate_member"}) == 1
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "Two processes in {{ $labels.job }} use one member ID"
          description: "Run `kvorumctl status` for details. Stop the clone, and never start a copy of a member's data directory while it can reach the cluster. See docs/members.md#two-processes-with-one-id."
      - alert: kvorumDirectoryLost
        expr: kvorum_health_condition{condition="directory_lost"} == 1
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "A directory of {{ $labels.instance }} was deleted or replaced"
          description: "Run `kvorumctl status` for details. If the directory was moved or unmounted, put it back, and the member resumes. Otherwise its open files may be the only copy, so first run `etcdctl snapshot save FILE` at its endpoint. Then restart the member if its directory is back. See docs/lost-directory.md#rescue-the-data."
      - alert: kvorumDirectoryChanged
        expr: max by (job) (kvorum_health_condition{condition="directory_changed"}) == 1
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "A member of {{ $labels.job }} has bootstrapped again, or has missed a restore"
          description: "Run `kvorumctl status` for details. If a majority was restored, stop the member that rejects it, and restore that from the same snapshot. If only a minority was restored, replace those members. Without a restore, check the mounts of all members, because either side may be the empty one. Stop the members that run without their volumes, mount these, and start them again. Replace no member before that. See docs/lost-directory.md#a-volume-was-mounted-too-late."
      - alert: kvorumDiskStalled
        expr: kvorum_health_condition{condition="disk_stalled"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A disk of {{ $labels.instance }} has stalled"
          description: "Run `kvorumctl status` for details. Thaw the file system if it is frozen, or repair the volume. The member recovers by itself, and a restart does not help. See docs/health.md#stalled-disks."
      - alert: kvorumDiskFailing
        expr: kvorum_health_condition{condition="disk_failing"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A disk of {{ $labels.instance }} rejects writes"
          description: "Run `kvorumctl status` for details. If the member has lost access to a directory, restore its owner, mode and attributes at once, and do not restart or replace the member. Otherwise check the kernel log, and whether the file system has become read-only. Then repair the volume. See docs/health.md#stalled-disks."
      - alert: kvorumStateDiverged
        expr: max by (job) (kvorum_health_condition{condition="state_diverged"}) == 1
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "The members of {{ $labels.job }} have different data"
          description: "Run `kvorumctl status` for details. Save a snapshot of every member, because each may hold writes that the others lack. Then decide whose data to keep; the majority can be wrong. An outvoted member sheds its clients meanwhile. See docs/corruption.md#diverged-members."
      - alert: kvorumEntriesLost
        expr: kvorum_health_condition{condition="entries_lost"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has lost acknowledged entries, and does not vote"
          description: "Run `kvorumctl status` for details. Start the other members, and do not restart the leader. If they are all running or permanently lost, and elect no leader, run `kvorumutl recover-quorum --data-dir DIR` on a survivor's host. See docs/members.md#a-member-has-lost-entries."
      - alert: kvorumUpgradeUnguarded
        expr: kvorum_upgrade_unguarded == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write the marker files that reveal a rollback of its data"
          description: "Run `kvorumctl status` for details. Free space in its data directory, or repair the volume. The member retries by itself. See docs/kubeadm.md#marker-files."
      - alert: kvorumSnapDbStale
        expr: kvorum_health_condition{condition="snap_db_stale"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The file member/snap/db of {{ $labels.instance }} is missing or outdated"
          description: "Run `kvorumctl status` for details. Free the disk space that the member reports as needed, or repair the volume. The member retries by itself. Until then, do not recover from that file. See docs/snap-db.md#failures."
      - alert: kvorumInodesExhausted
        expr: kvorum_disk_free_inodes < 16
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has run out of inodes for its {{ $labels.part }} directory"
          description: "Run `kvorumctl status` for details. Check `df -i`, and delete other programs' files or grow the file system. Never delete files in the data directory. See docs/health.md#inodes."
      - alert: kvorumInodesLow
        expr: kvorum_disk_free_inodes < 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has only {{ $value }} free inodes for its {{ $labels.part }} directory"
          description: "Run `kvorumctl status` for details. Check `df -i`, and delete other programs' files or grow the file system. Never delete files in the data directory. See docs/health.md#inodes."
      - alert: kvorumReplacementStuck
        expr: kvorum_auto_join_dead_voters > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The leader {{ $labels.instance }} has not replaced a dead voter"
          description: "Run `kvorumctl status` for details. If the member is still running, repair its connection to the leader. Otherwise, start a new host with the same settings. If a new host is running, its server log says why it has not reached the leader. See docs/auto-join.md#spares-and-replacements."
      - alert: kvorumBelowTargetSize
        expr: kvorum_cluster_voters < kvorum_auto_join_size
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The cluster of {{ $labels.instance }} has fewer voters than --auto-join-size"
          description: "Run `kvorumctl status` for details. Start more hosts with the same settings, unless they are already joining. See docs/auto-join.md#spares-and-replacements."
      - alert: kvorumReplacedCopy
        expr: kvorum_auto_join_replaced_copies > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} was replaced while it was unreachable, and keeps its old data"
          description: "Run `kvorumctl status` for details. Delete the copy once the cluster is healthy and has all the data that you need. See docs/files.md#set-aside-directories."
      - alert: kvorumBackupBehind
        expr: max by (job) (kvorum_backup_age_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The backup of {{ $labels.job }} lacks the writes of the last {{ $value | humanizeDuration }}"
          description: "Run `kvorumctl status` for details. Check the members' server logs and the target. Until the backup has caught up, save snapshots with `etcdctl snapshot save FILE`. See docs/backup.md#when-the-backup-is-behind."
      - alert: kvorumBackupKeyMismatch
        expr: kvorum_backup_key_mismatch > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The backup keys of {{ $labels.instance }} do not match its backup"
          description: "Run `kvorumctl status` for details. Give every member the same --backup-key-file. Members reread the file within a minute; restart those that lack the flag or run 0.5.0 or earlier. A member that lacks the backup's key uploads nothing. See docs/backup.md#encryption."
      - alert: kvorumBackupTimelineVanished
        expr: max by (job) (kvorum_backup_timeline_vanished) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A backup timeline of {{ $labels.job }} has vanished from its target"
          description: "Run `kvorumctl status` for details. Check that the target is mounted, that --backup-url is right, and that no lifecycle rule deletes objects. Then delete the directory v1/TIMELINE/notice of the current timeline from the target. See docs/backup.md#when-a-timeline-is-lost-or-shared."
      - alert: kvorumBackupTimelineForked
        expr: max by (job) (kvorum_backup_timeline_forked) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A backup timeline of {{ $labels.job }} has writes that the cluster lacks"
          description: "Run `kvorumctl status` for details. Either a copy of the cluster has used the same --backup-url, or this cluster was reverted and has lost those writes. Stop any copy. Then delete the directory v1/TIMELINE/notice of the current timeline from the target. See docs/backup.md#when-a-timeline-is-lost-or-shared."
      - alert: kvorumBackupTargetShared
        expr: max by (job) (kvorum_backup_target_shared) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Another cluster has a newer timeline in the backup target of {{ $labels.job }}"
          description: "Run `kvorumctl status` for details. Give the other cluster its own --backup-url, and move its timeline out of the target. Until then, restore only by the name of a timeline. See docs/backup.md#when-a-timeline-is-lost-or-shared."
      - alert: kvorumBackupTimeAhead
        expr: kvorum_backup_time_ahead_seconds > 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The times in the backup are ahead of the clock of {{ $labels.instance }}"
          description: "Run `kvorumctl status` for details. Correct the member's clock. If it is right, an earlier clock was ahead: move the timeline out of the target, and the cluster starts a new one. See docs/backup.md#clocks."
      - alert: kvorumBackupDrillFailed
        expr: max by (job) (kvorum_backup_drill_failed) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last restore drill did not verify the backup of {{ $labels.job }}"
          description: "Run `kvorumctl status` for details. Fix the cause and run the drill again. Until it succeeds, save snapshots with `etcdctl snapshot save FILE`. See docs/backup.md#when-a-drill-fails-or-is-old."
      - alert: kvorumAuditFailing
        expr: kvorum_health_condition{condition="audit_failing"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write its audit log"
          description: "Run `kvorumctl status` for details. Free space on the audit log's disk, or thaw or repair it. If the log goes to standard output, check its reader. The member recovers by itself. See docs/health.md#the-audit-log."
      - alert: kvorumClientCertificateExpiring
        expr: kvorum_remote_certificate_problem{problem="certificate_expiring"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The client {{ $labels.subject }} at {{ $labels.address }} needs a new certificate"
          description: "Run `kvorumctl status` for details. Give the client a renewed certificate, and restart it or let it reconnect. See docs/tls.md#client-certificates."
      - alert: kvorumClientCARetiring
        expr: kvorum_remote_certificate_problem{problem="certificate_ca_retiring"} == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The client {{ $labels.subject }} at {{ $labels.address }} still uses an old CA"
          description: "Run `kvorumctl status` for details. Give the client a certificate of the new CA, and restart it or let it reconnect. Do not run `kvorum-certs retire-ca` before that. See docs/tls.md#rotate-the-ca."
      - alert: kvorumPeerAddressMismatch
        expr: kvorum_remote_certificate_problem{problem="certificate_address_mismatch"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejects {{ $labels.subject }} from {{ $labels.address }}"
          description: "Run `kvorumctl status` for details. Add that address to the peer's certificate, or correct the DNS records of its names. If the certificate belongs to no member, stop that host or revoke it. See docs/tls.md#the-source-address-of-a-peer."
      - alert: kvorumTlsReloadFailing
        expr: kvorum_tls_reload_failing{kind!="crl"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot load {{ $labels.path }}"
          description: "Run `kvorumctl status` for details. Repair the file, which the member then loads by itself. Do not restart the member before that, because it needs the file to start. See docs/tls.md#unusable-files."
      - alert: kvorumCrlUnusable
        expr: kvorum_tls_reload_failing{kind="crl"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot load the CRL {{ $labels.path }}"
          description: "Run `kvorumctl status` for details. Repair the file, which the member then loads by itself. See docs/tls.md#unusable-files."
      - alert: kvorumSettingIneffective
        expr: kvorum_ineffective_settings > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A setting of {{ $labels.instance }} leaves a protection without effect"
          description: "Run `kvorumctl status` for details. Correct the setting, run `kvorum --check-config` with the member's flags and variables, and restart the member. See docs/configuration.md#doubtful-settings."
      - alert: kvorumBackupTimelinesDiffer
        expr: max by (job) (kvorum_backup_timelines_differ) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The members of {{ $labels.job }} use different backup timelines"
          description: "Run `kvorumctl status` for details. If this persists, check that --backup-url leads to the same storage on every member; a file URL needs a shared volume. See docs/backup.md#continuous-backup."
