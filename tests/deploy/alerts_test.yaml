# For `promtool test rules`: checks that alerts fire when they should, and not otherwise.
rule_files: [../../deploy/monitoring/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: one of three members down keeps the quorum
    interval: 1m
    input_series:
      - {series: 'up{job="etcd", instance="a"}', values: 1x20}
      - {series: 'up{job="etcd", instance="b"}', values: 1x20}
      - {series: 'up{job="etcd", instance="c"}', values: 0x20}
    alert_rule_test:
      - {eval_time: 15m, alertname: etcdInsufficientMembers}
      - eval_time: 15m
        alertname: etcdMembersDown
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, instance: c}
            exp_annotations:
              summary: c of etcd is unreachable
              description: Start the member, and keep its data. See docs/health.md#a-member-is-down.
  - name: a majority or all of the members are down
    interval: 1m
    input_series:
      - {series: 'up{job="kvorum-a", instance="a"}', values: 1x20}
      - {series: 'up{job="kvorum-a", instance="b"}', values: 0x20}
      - {series: 'up{job="kvorum-a", instance="c"}', values: 0x20}
      - {series: 'up{job="kvorum-b", instance="a"}', values: 0x20}
      - {series: 'up{job="other", instance="a"}', values: 0x20}
    alert_rule_test:
      - eval_time: 5m
        alertname: etcdInsufficientMembers
        exp_alerts:
          - exp_labels: {severity: critical, job: kvorum-a}
            exp_annotations:
              summary: kvorum-a has lost quorum and cannot accept writes
              description: "Reachable voters: 1. Start the others; see docs/quorum-loss.md#start-the-stopped-members."
          - exp_labels: {severity: critical, job: kvorum-b}
            exp_annotations:
              summary: kvorum-b has lost quorum and cannot accept writes
              description: "Reachable voters: 0. Start the others; see docs/quorum-loss.md#start-the-stopped-members."
  - name: a voter and a spare are down
    interval: 1m
    input_series:
      - {series: 'up{job="etcd", instance="a"}', values: 1x20}
      - {series: 'etcd_server_has_leader{job="etcd", instance="a"}', values: 1x20}
      - {series: 'etcd_server_is_learner{job="etcd", instance="a"}', values: 0x20}
      - {series: 'kvorum_cluster_voters{job="etcd", instance="a"}', values: 3x20}
      - {series: 'up{job="etcd", instance="b"}', values: 1x20}
      - {series: 'etcd_server_has_leader{job="etcd", instance="b"}', values: 1x20}
      - {series: 'etcd_server_is_learner{job="etcd", instance="b"}', values: 0x20}
      - {series: 'kvorum_cluster_voters{job="etcd", instance="b"}', values: 3x20}
      - {series: 'up{job="etcd", instance="c"}', values: 0x20}
      - {series: 'up{job="etcd", instance="spare"}', values: 0x20}
    promql_expr_test:
      - expr: count(ALERTS{alertname="etcdInsufficientMembers", alertstate="firing"}) or vector(0)
        eval_time: 15m
        exp_samples: [{labels: '{}', value: 0}]
  - name: an election with a voter and a spare down is no quorum loss
    interval: 1m
    input_series:
      - {series: 'up{job="etcd", instance="a"}', values: 1x20}
      - {series: 'etcd_server_has_leader{job="etcd", instance="a"}', values: 0x20}
      - {series: 'etcd_server_is_learner{job="etcd", instance="a"}', values: 0x20}
      - {series: 'kvorum_cluster_voters{job="etcd", instance="a"}', values: 3x20}
      - {series: 'up{job="etcd", instance="b"}', values: 1x20}
      - {series: 'etcd_server_has_leader{job="etcd", instance="b"}', values: 0x20}
      - {series: 'etcd_server_is_learner{job="etcd", instance="b"}', values: 0x20}
      - {series: 'kvorum_cluster_voters{job="etcd", instance="b"}', values: 3x20}
      - {series: 'up{job="etcd", instance="c"}', values: 0x20}
      - {series: 'up{job="etcd", instance="spare"}', values: 0x20}
    promql_expr_test:
      - expr: count(ALERTS{alertname="etcdInsufficientMembers", alertstate="firing"}) or vector(0)
        eval_time: 15m
        exp_samples: [{labels: '{}', value: 0}]
  - name: two spares do not hide a quorum loss
    interval: 1m
    input_series:
      - {series: 'up{job="etcd", instance="a"}', values: 1x20}
      - {series: 'etcd_server_has_leader{job="etcd", instance="a"}', values: 0x20}
      - {series: 'etcd_server_is_learner{job="etcd", instance="a"}', values: 0x20}
      - {series: 'kvorum_cluster_voters{job="etcd", instance="a"}', values: 3x20}
      - {series: 'up{job="etcd", instance="b"}', values: 0x20}
      - {series: 'up{job="etcd", instance="c"}', values: 0x20}
      - {series: 'up{job="etcd", instance="spare1"}', values: 1x20}
      - {series: 'kvorum_auto_join_waiting{job="etcd", instance="spare1"}', values: 1x20}
      - {series: 'up{job="etcd", instance="spare2"}', values: 1x20}
      - {series: 'kvorum_auto_join_waiting{job="etcd", instance="spare2"}', values: 1x20}
    promql_expr_test:
      - expr: count(ALERTS{alertname="etcdInsufficientMembers", alertstate="firing"}) or vector(0)
        eval_time: 15m
        exp_samples: [{labels: '{}', value: 1}]
  - name: a voter and a learner of etcd are down
    interval: 1m
    input_series:
      - {series: 'up{job="etcd", instance="a"}', values: 1x20}
      - {series: 'etcd_server_has_leader{job="etcd", instance="a"}', values: 1x20}
      - {series: 'etcd_server_is_learner{job="etcd", instance="a"}', values: 0x20}
      - {series: 'up{job="etcd", instance="b"}', values: 1x20}
      - {series: 'etcd_server_has_leader{job="etcd", instance="b"}', values: 1x20}
      - {series: 'etcd_server_is_learner{job="etcd", instance="b"}', values: 0x20}
      - {series: 'up{job="etcd", instance="c"}', values: 0x20}
      - {series: 'up{job="etcd", instance="learner"}', values: 0x20}
    promql_expr_test:
      - expr: count(ALERTS{alertname="etcdInsufficientMembers", alertstate="firing"}) or vector(0)
        eval_time: 15m
        exp_samples: [{labels: '{}', value: 0}]
  - name: learners of etcd that name their dead leader do not hide a quorum loss
    interval: 1m
    input_series:
      - {series: 'up{job="etcd", instance="a"}', values: 1x20}
      - {series: 'etcd_server_has_leader{job="etcd", instance="a"}', values: 0x20}
      - {series: 'etcd_server_is_learner{job="etcd", instance="a"}', values: 0x20}
      - {series: 'up{job="etcd", instance="b"}', values: 0x20}
      - {series: 'up{job="etcd", instance="c"}', values: 0x20}
      - {series: 'up{job="etcd", instance="learner1"}', values: 1x20}
      - {series: 'etcd_server_has_leader{job="etcd", instance="learner1"}', values: 1x20}
      - {series: 'etcd_server_is_learner{job="etcd", instance="learner1"}', values: 1x20}
      - {series: 'up{job="etcd", instance="learner2"}', values: 1x20}
      - {series: 'etcd_server_has_leader{job="etcd", instance="learner2"}', values: 1x20}
      - {series: 'etcd_server_is_learner{job="etcd", instance="learner2"}', values: 1x20}
    promql_expr_test:
      - expr: count(ALERTS{alertname="etcdInsufficientMembers", alertstate="firing"}) or vector(0)
        eval_time: 15m
        exp_samples: [{labels: '{}', value: 1}]
  - name: only spares have been up for hours
    interval: 1m
    input_series:
      - {series: 'up{job="etcd", instance="a"}', values: 1x2 0x130}
      - {series: 'etcd_server_has_leader{job="etcd", instance="a"}', values: 1x2 stale}
      - {series: 'kvorum_cluster_voters{job="etcd", instance="a"}', values: 3x2 stale}
      - {series: 'up{job="etcd", instance="spare1"}', values: 1x130}
      - {series: 'kvorum_auto_join_waiting{job="etcd", instance="spare1"}', values: 1x130}
      - {series: 'up{job="etcd", instance="spare2"}', values: 1x130}
      - {series: 'kvorum_auto_join_waiting{job="etcd", instance="spare2"}', values: 1x130}
    promql_expr_test:
      - expr: count(ALERTS{alertname="etcdInsufficientMembers", alertstate="firing"}) or vector(0)
        eval_time: 2h
        exp_samples: [{labels: '{}', value: 1}]
  - name: service discovery has dropped two voters
    interval: 1m
    input_series:
      - {series: 'up{job="etcd", instance="a"}', values: 1x20}
      - {series: 'etcd_server_has_leader{job="etcd", instance="a"}', values: 0x20}
      - {series: 'etcd_server_is_learner{job="etcd", instance="a"}', values: 0x20}
      - {series: 'kvorum_cluster_voters{job="etcd", instance="a"}', values: 3x20}
    promql_expr_test:
      - expr: count(ALERTS{alertname="etcdInsufficientMembers", alertstate="firing"}) or vector(0)
        eval_time: 15m
        exp_samples: [{labels: '{}', value: 1}]
  - name: service discovery has dropped all voters
    interval: 1m
    input_series:
      - {series: 'up{job="etcd", instance="spare"}', values: 1x20}
      - {series: 'kvorum_auto_join_waiting{job="etcd", instance="spare"}', values: 1x20}
    promql_expr_test:
      - expr: count(ALERTS{alertname="etcdInsufficientMembers", alertstate="firing"}) or vector(0)
        eval_time: 15m
        exp_samples: [{labels: '{}', value: 1}]
  - name: only one member of a healthy cluster is scraped
    interval: 1m
    input_series:
      - {series: 'up{job="etcd", instance="a"}', values: 1x20}
      - {series: 'etcd_server_has_leader{job="etcd", instance="a"}', values: 1x20}
      - {series: 'etcd_server_is_learner{job="etcd", instance="a"}', values: 0x20}
      - {series: 'kvorum_cluster_voters{job="etcd", instance="a"}', values: 3x20}
    promql_expr_test:
      - expr: count(ALERTS{alertname="etcdInsufficientMembers", alertstate="firing"}) or vector(0)
        eval_time: 15m
        exp_samples: [{labels: '{}', value: 0}]
  - name: each condition has its alert, and only a strict audit log blocks writes
    interval: 1m
    input_series:
      - {series: 'kvorum_health_condition{job="etcd", instance="a", condition="directory_lost"}', values: 0x4 1x9}
      - {series: 'kvorum_health_condition{job="etcd", instance="a", condition="directory_changed"}', values: 0x4 1x9}
      - {series: 'kvorum_health_condition{job="etcd", instance="a", condition="disk_stalled"}', values: 0x4 1x9}
      - {series: 'kvorum_health_condition{job="etcd", instance="a", condition="disk_failing"}', values: 0x4 1x9}
      - {series: 'kvorum_health_condition{job="etcd", instance="a", condition="state_diverged"}', values: 0x4 1x9}
      - {series: 'kvorum_health_condition{job="etcd", instance="a", condition="duplicate_member"}', values: 0x4 1x9}
      - {series: 'kvorum_health_condition{job="etcd", instance="a", condition="snapshot_failing"}', values: 0x4 1x9}
      - {series: 'kvorum_health_condition{job="etcd", instance="a", condition="memory_limit"}', values: 0x4 1x9}
      - {series: 'kvorum_health_condition{job="etcd", instance="a", condition="peer_requests_failing"}', values: 0x4 1x9}
      - {series: 'kvorum_health_condition{job="etcd", instance="a", condition="peer_url_outdated"}', values: 0x4 1x9}
      - {series: 'kvorum_health_condition{job="etcd", instance="a", condition="member_slow"}', values: 0x4 1x9}
      - {series: 'kvorum_health_condition{job="etcd", instance="a", condition="snap_db_stale"}', values: 0x4 1x9}
      - {series: 'kvorum_health_condition{job="etcd", instance="a", condition="entries_lost"}', values: 0x4 1x9}
      - {series: 'kvorum_health_condition{job="etcd", instance="a", condition="audit_failing"}', values: 0x4 1x9}
      - {series: 'kvorum_health_condition{job="etcd", instance="b", condition="state_diverged"}', values: 0x4 1x9}
      - {series: 'kvorum_health_condition{job="etcd", instance="b", condition="audit_failing"}', values: 0x4 1x9}
      - {series: 'kvorum_audit_strict{job="etcd", instance="a"}', values: 0x14}
      - {series: 'kvorum_audit_strict{job="etcd", instance="b"}', values: 1x14}
      - {series: 'kvorum_disk_free_inodes{job="etcd", instance="a", part="data"}', values: 5000x4 0x9}
      - {series: 'etcd_debugging_server_alarms{job="etcd", instance="a", server_id="a1", alarm_type="CORRUPT"}', values: 0x4 1x9}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="kvorumDirectoryLost", instance="a"}', value: 1}
          - {labels: '{alertname="kvorumDirectoryChanged"}', value: 1}
          - {labels: '{alertname="kvorumDiskStalled", instance="a"}', value: 1}
          - {labels: '{alertname="kvorumDiskFailing", instance="a"}', value: 1}
          - {labels: '{alertname="kvorumStateDiverged"}', value: 1}
          - {labels: '{alertname="kvorumDuplicateMember"}', value: 1}
          - {labels: '{alertname="kvorumSnapshotFailing", instance="a"}', value: 1}
          - {labels: '{alertname="kvorumMemoryLimitReached", instance="a"}', value: 1}
          - {labels: '{alertname="kvorumPeerRequestsFailing", instance="a"}', value: 1}
          - {labels: '{alertname="kvorumPeerURLOutdated", instance="a"}', value: 1}
          - {labels: '{alertname="kvorumMemberSlow", instance="a"}', value: 1}
          - {labels: '{alertname="kvorumSnapDbStale", instance="a"}', value: 1}
          - {labels: '{alertname="kvorumEntriesLost", instance="a"}', value: 1}
          - {labels: '{alertname="kvorumAuditFailing", instance="a"}', value: 1}
          - {labels: '{alertname="kvorumAuditFailing", instance="b"}', value: 1}
          - {labels: '{alertname="kvorumAuditBlockingWrites", instance="b"}', value: 1}
          - {labels: '{alertname="kvorumInodesLow", instance="a"}', value: 1}
          - {labels: '{alertname="kvorumInodesExhausted", instance="a"}', value: 1}
          - {labels: '{alertname="kvorumAlarmActive"}', value: 1}
  - name: a restart and a replacement in a busy cluster raise nothing
    interval: 1m
    input_series:
      - {series: 'kvorum_peer_unreachable{job="etcd", instance="a", server_id="b2"}', values: 0 1x6 0x12}
      - {series: 'etcd_server_id{job="etcd", instance="b", server_id="b2"}', values: 1 stale _x6 1x12}
      - {series: 'kvorum_cluster_voters{job="etcd", instance="a"}', values: 3x2 2x6 3x10}
      - {series: 'etcd_server_proposals_committed_total{job="etcd", instance="a"}', values: 1000000+1000000x20}
      - {series: 'etcd_server_proposals_applied_total{job="etcd", instance="c"}', values: 500000+1000000x20}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: []
  - name: a broken link, two voters and a member that applies nothing
    interval: 1m
    input_series:
      - {series: 'kvorum_peer_unreachable{job="etcd", instance="a", server_id="b2"}', values: 1x20}
      - {series: 'etcd_server_id{job="etcd", instance="b", server_id="b2"}', values: 1x20}
      - {series: 'kvorum_cluster_voters{job="etcd", instance="a"}', values: 2x20}
      - {series: 'etcd_server_proposals_committed_total{job="etcd", instance="a"}', values: 0+10x20}
      - {series: 'etcd_server_proposals_applied_total{job="etcd", instance="b"}', values: 0x20}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="kvorumPeerLinkDown", instance="a"}', value: 1}
          - {labels: '{alertname="kvorumTwoVoters"}', value: 1}
          - {labels: '{alertname="kvorumMemberLagging", instance="b"}', value: 1}
  - name: failed and slow RPCs
    interval: 1m
    input_series:
      - {series: 'grpc_server_handled_total{job="etcd", grpc_service="etcdserverpb.KV", grpc_method="Put", grpc_code="Unavailable"}', values: 0+2x15}
      - {series: 'grpc_server_handling_seconds_bucket{job="etcd", grpc_service="etcdserverpb.KV", grpc_method="Put", grpc_type="unary", le="1"}', values: 0+2x15}
      - {series: 'grpc_server_handling_seconds_bucket{job="etcd", grpc_service="etcdserverpb.KV", grpc_method="Put", grpc_type="unary", le="+Inf"}', values: 0+2x15}
    promql_expr_test:
      - expr: count by (alertname, grpc_method) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="etcdHighNumberOfFailedGRPCRequests", grpc_method="Put"}', value: 1}
          - {labels: '{alertname="etcdGRPCRequestsSlow", grpc_method="Put"}', value: 1}
  - name: quota and leader
    interval: 1m
    input_series:
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd", instance="a"}', values: 95x20}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd", instance="b"}', values: 50x20}
      - {series: 'etcd_server_quota_backend_bytes{job="etcd", instance="a"}', values: 100x20}
      - {series: 'etcd_server_quota_backend_bytes{job="etcd", instance="b"}', values: 100x20}
      - {series: 'etcd_server_has_leader{job="etcd", instance="a"}', values: 0x20}
      - {series: 'etcd_server_has_leader{job="etcd", instance="b"}', values: 1x20}
    alert_rule_test:
      - eval_time: 15m
        alertname: etcdDatabaseQuotaLowSpace
        exp_alerts:
          - exp_labels: {severity: critical, job: etcd, instance: a}
            exp_annotations:
              summary: a is using 95% of its backend quota
              description: "Writes are rejected when the quota is exceeded. See docs/space.md#the-quota-is-exceeded."
      - eval_time: 15m
        alertname: etcdNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: etcd, instance: a}
            exp_annotations:
              summary: a of etcd has no leader
              description: Run kvorumctl status. See docs/quorum-loss.md#start-the-stopped-members.
  - name: certificates that expire in 31 days, in 20 days and now, and one that is renewed
    interval: 1m
    input_series: # The test's clock starts at 0.
      - {series: 'kvorum_certificate_expiration_timestamp_seconds{instance="a", flag="cert-file", subject="CN=a"}', values: 2678400x20}
      - {series: 'kvorum_certificate_expiration_timestamp_seconds{instance="b", flag="cert-file", subject="CN=b"}', values: 1728000x20}
      - {series: 'kvorum_certificate_expiration_timestamp_seconds{instance="c", flag="peer-cert-file", subject="CN=c"}', values: 900x20}
      - {series: 'kvorum_certificate_expiration_timestamp_seconds{instance="d", flag="cert-file", subject="CN=d"}', values: 900x12 31536000x8}
    alert_rule_test:
      - eval_time: 15m
        alertname: kvorumCertificateExpiring
        exp_alerts:
          - exp_labels: {severity: warning, instance: b, flag: cert-file, subject: CN=b}
            exp_annotations:
              summary: The certificate CN=b in --cert-file of b expires in 20 days
              description: Renew the certificate. See docs/tls.md#renew-the-certificates.
          - exp_labels: {severity: warning, instance: c, flag: peer-cert-file, subject: CN=c}
            exp_annotations:
              summary: The certificate CN=c in --peer-cert-file of c expires in 0 days
              description: Renew the certificate. See docs/tls.md#renew-the-certificates.
      - eval_time: 20m
        alertname: kvorumCertificateExpiryImminent
        exp_alerts:
          - exp_labels: {severity: critical, instance: c, flag: peer-cert-file, subject: CN=c}
            exp_annotations:
              summary: The certificate CN=c in --peer-cert-file of c has expired or expires within 7 days
              description: TLS handshakes fail with an expired certificate. See docs/tls.md#renew-the-certificates.
  - name: the certificates of clients and peers
    interval: 1m
    input_series:
      - {series: 'kvorum_remote_certificate_problem{instance="a", problem="certificate_expiring", address="10.0.0.9", subject="CN=app"}', values: 1x70}
      - {series: 'kvorum_remote_certificate_problem{instance="a", problem="certificate_ca_retiring", address="10.0.0.9", subject="CN=app"}', values: 1x70}
      - {series: 'kvorum_remote_certificate_problem{instance="a", problem="certificate_address_mismatch", address="10.0.0.8", subject="CN=m2"}', values: 1x70}
    alert_rule_test:
      - eval_time: 15m
        alertname: kvorumClientCertificateExpiring
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, problem: certificate_expiring, address: 10.0.0.9, subject: CN=app}
            exp_annotations:
              summary: The client CN=app at 10.0.0.9 needs a new certificate
              description: "Run `kvorumctl status` for details. Give the client a renewed certificate, and restart it or let it reconnect. See docs/tls.md#client-certificates."
      - eval_time: 61m
        alertname: kvorumClientCARetiring
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, problem: certificate_ca_retiring, address: 10.0.0.9, subject: CN=app}
            exp_annotations:
              summary: The client CN=app at 10.0.0.9 still uses an old CA
              description: "Run `kvorumctl status` for details. Give the client a certificate of the new CA, and restart it or let it reconnect. Do not run `kvorum-certs retire-ca` before that. See docs/tls.md#rotate-the-ca."
      - eval_time: 6m
        alertname: kvorumPeerAddressMismatch
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, problem: certificate_address_mismatch, address: 10.0.0.8, subject: CN=m2}
            exp_annotations:
              summary: a rejects CN=m2 from 10.0.0.8
              description: "Run `kvorumctl status` for details. Add that address to the peer's certificate, or correct the DNS records of its names. If the certificate belongs to no member, stop that host or revoke it. See docs/tls.md#the-source-address-of-a-peer."
  - name: a setting without effect
    interval: 1m
    input_series:
      - {series: 'kvorum_ineffective_settings{instance="a"}', values: 1x10}
      - {series: 'kvorum_ineffective_settings{instance="b"}', values: 0x10}
    alert_rule_test:
      - eval_time: 6m
        alertname: kvorumSettingIneffective
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: A setting of a leaves a protection without effect
              description: "Run `kvorumctl status` for details. Correct the setting, run `kvorum --check-config` with the member's flags and variables, and restart the member. See docs/configuration.md#doubtful-settings."
  - name: marker files that cannot be written, and a write that is retried in time
    interval: 1m
    input_series:
      - {series: 'kvorum_upgrade_unguarded{instance="a"}', values: 1x3}
      - {series: 'kvorum_upgrade_unguarded{instance="b"}', values: 1 0x2}
    alert_rule_test:
      - eval_time: 2m
        alertname: kvorumUpgradeUnguarded
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: a cannot write the marker files that reveal a rollback of its data
              description: "Run `kvorumctl status` for details. Free space in its data directory, or repair the volume. The member retries by itself. See docs/kubeadm.md#marker-files."
  - name: TLS files that stay unusable, and a key pair during a rotation
    interval: 1m
    input_series:
      - {series: 'kvorum_tls_reload_failing{instance="a", kind="ca_bundle", path="/ca.pem"}', values: 1x10}
      - {series: 'kvorum_tls_reload_failing{instance="a", kind="crl", path="/crl.der"}', values: 1x10}
      - {series: 'kvorum_tls_reload_failing{instance="b", kind="key_pair", path="/b.pem"}', values: 0x8 1x1}
    alert_rule_test:
      - eval_time: 10m
        alertname: kvorumTlsReloadFailing
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, kind: ca_bundle, path: /ca.pem}
            exp_annotations:
              summary: a cannot load /ca.pem
              description: "Run `kvorumctl status` for details. Repair the file, which the member then loads by itself. Do not restart the member before that, because it needs the file to start. See docs/tls.md#unusable-files."
      - eval_time: 2m
        alertname: kvorumCrlUnusable
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, kind: crl, path: /crl.der}
            exp_annotations:
              summary: a cannot load the CRL /crl.der
              description: "Run `kvorumctl status` for details. Repair the file, which the member then loads by itself. See docs/tls.md#unusable-files."
  - name: automatic maintenance that fails once or repeatedly, and alarms that are rare or recur
    interval: 1m
    input_series:
      - {series: 'kvorum_auto_maintenance_actions_total{job="a", instance="a", action="defragment", result="failure"}', values: 0+1x30}
      - {series: 'kvorum_auto_maintenance_actions_total{job="b", instance="b", action="defragment", result="failure"}', values: 0x20 1x9}
      - {series: 'kvorum_auto_maintenance_actions_total{job="a", instance="a", action="disarm", result="success"}', values: 0+1x30}
      - {series: 'kvorum_auto_maintenance_actions_total{job="b", instance="b", action="disarm", result="success"}', values: 0x10 1x19}
    alert_rule_test:
      - eval_time: 22m
        alertname: kvorumAutoMaintenanceFailing
        exp_alerts:
          - exp_labels: {severity: warning, job: a, instance: a, action: defragment, result: failure}
            exp_annotations:
              summary: a keeps failing to defragment automatically
              description: Check its server log and its free disk space. See docs/space.md#automatic-maintenance.
      - eval_time: 22m
        alertname: kvorumQuotaAlarmRecurring
        exp_alerts:
          - exp_labels: {severity: warning, job: a}
            exp_annotations:
              summary: a keeps exceeding its backend quota, and rejects writes until it has recovered
              description: Raise the quota or shorten the retention. See docs/space.md#when-writes-still-fail.
  - name: a member that keeps waiting, and one that has replaced its damaged files
    interval: 1m
    input_series:
      - {series: 'kvorum_auto_join_waiting{instance="a"}', values: 1x20}
      - {series: 'kvorum_auto_join_waiting{instance="b"}', values: 1x8 0x11}
      - {series: 'kvorum_auto_join_waiting{instance="spare"}', values: 1x20}
      - {series: 'kvorum_auto_join_spare{instance="spare"}', values: 1x20}
      - {series: 'kvorum_auto_join_damaged_copy{instance="a"}', values: 0x20}
      - {series: 'kvorum_auto_join_damaged_copy{instance="b"}', values: 0x8 1x11}
    alert_rule_test:
      - eval_time: 15m
        alertname: kvorumAutoJoinWaiting
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: a is waiting to join a cluster
              description: Its server log gives the reason and the next step. See docs/auto-join.md#a-member-keeps-waiting.
      - eval_time: 15m
        alertname: kvorumDamagedCopy
        exp_alerts:
          - exp_labels: {severity: warning, instance: b}
            exp_annotations:
              summary: b has replaced itself because its files were damaged
              description: Check its disk and delete the damaged copy, which blocks another repair. See docs/auto-join.md#damaged-files.
  - name: a replacement that is stuck and one that has ended, and leaders by priority
    interval: 1m
    input_series:
      - {series: 'kvorum_auto_join_dead_voters{instance="a"}', values: 1x70}
      - {series: 'kvorum_auto_join_dead_voters{instance="b"}', values: 1x5 0x64}
      - {series: 'kvorum_auto_join_replaced_copies{instance="a"}', values: 0x70}
      - {series: 'kvorum_auto_join_replaced_copies{instance="b"}', values: 1x70}
      - {series: 'kvorum_cluster_voters{instance="a"}', values: 3x70}
      - {series: 'kvorum_cluster_voters{instance="b"}', values: 3x70}
      - {series: 'kvorum_auto_join_size{instance="a"}', values: 5x70}
      - {series: 'kvorum_auto_join_size{instance="b"}', values: 3x70}
      - {series: 'kvorum_leader_priority{instance="a"}', values: 0x70}
      - {series: 'kvorum_leader_priority{instance="b"}', values: 0x70}
      - {series: 'kvorum_leader_priority{instance="c"}', values: 1x70}
      - {series: 'etcd_server_is_leader{instance="a"}', values: 1x70}
      - {series: 'etcd_server_is_leader{instance="b"}', values: 0x70}
      - {series: 'etcd_server_is_leader{instance="c"}', values: 1x70}
    alert_rule_test:
      - eval_time: 20m
        alertname: kvorumReplacementStuck
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: The leader a has not replaced a dead voter
              description: "Run `kvorumctl status` for details. If the member is still running, repair its connection to the leader. Otherwise, start a new host with the same settings. If a new host is running, its server log says why it has not reached the leader. See docs/auto-join.md#spares-and-replacements."
      - eval_time: 20m
        alertname: kvorumBelowTargetSize
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: The cluster of a has fewer voters than --auto-join-size
              description: "Run `kvorumctl status` for details. Start more hosts with the same settings, unless they are already joining. See docs/auto-join.md#spares-and-replacements."
      - eval_time: 65m
        alertname: kvorumReplacedCopy
        exp_alerts:
          - exp_labels: {severity: warning, instance: b}
            exp_annotations:
              summary: b was replaced while it was unreachable, and keeps its old data
              description: "Run `kvorumctl status` for details. Delete the copy once the cluster is healthy and has all the data that you need. See docs/files.md#set-aside-directories."
      - eval_time: 20m
        alertname: kvorumLeaderOfLastResort
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: a leads although its priority is 0
              description: kvorumctl status shows why no other member takes over. See docs/failure-domains.md#leader-priority.
  - name: a rebuilt backend whose former files are kept, and one whose files were deleted
    interval: 1m
    input_series:
      - {series: 'kvorum_incomplete_backends{instance="a"}', values: 1x20}
      - {series: 'kvorum_incomplete_backends{instance="b"}', values: 1x8 0x11}
    alert_rule_test:
      - eval_time: 15m
        alertname: kvorumBackendRebuilt
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: a has rebuilt its backend because a file was missing or cut short
              description: Check its disk and delete member/store-N.incomplete. See docs/corruption.md#an-incomplete-backend.
  - name: an audit log that fails for a few minutes, and a healthy one
    interval: 1m
    input_series:
      - {series: 'kvorum_audit_lost_records_total{job="a", instance="a"}', values: 0x5 1+1x4 5x30}
      - {series: 'kvorum_audit_lost_records_total{job="a", instance="b"}', values: 0x40}
      - {series: 'kvorum_audit_rejected_requests_total{job="a", instance="a"}', values: 0x5 1+1x4 5x30}
      - {series: 'kvorum_audit_rejected_requests_total{job="a", instance="b"}', values: 0x40}
    alert_rule_test:
      - eval_time: 10m
        alertname: kvorumAuditRecordsLost
        exp_alerts:
          - exp_labels: {severity: warning, job: a, instance: a}
            exp_annotations:
              summary: a has lost records of its audit log
              description: The disk of the audit log is full, failing or too slow. See docs/health.md#the-audit-log.
      - {eval_time: 30m, alertname: kvorumAuditRecordsLost}
      - eval_time: 10m
        alertname: kvorumAuditRejectingWrites
        exp_alerts:
          - exp_labels: {severity: critical, job: a, instance: a}
            exp_annotations:
              summary: a rejects writes because it cannot write its audit log
              description: The disk of the audit log is full, failing or too slow. See docs/health.md#the-audit-log.
      - {eval_time: 30m, alertname: kvorumAuditRejectingWrites}
  - name: a backup that falls behind, and one that recovers from a short outage
    interval: 1m
    input_series:
      - {series: 'kvorum_backup_age_seconds{job="a", instance="a"}', values: 0+60x70}
      - {series: 'kvorum_backup_age_seconds{job="a", instance="isolated"}', values: 0x70}
      - {series: 'kvorum_backup_age_seconds{job="b", instance="b"}', values: 20x15 60+60x4 1x49}
      - {series: 'kvorum_backup_failures_total{job="a", instance="a"}', values: 0+2x70}
      - {series: 'kvorum_backup_failures_total{job="b", instance="b"}', values: 0x15 2+2x4 10x49}
    alert_rule_test:
      - eval_time: 20m
        alertname: kvorumBackupBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: a}
            exp_annotations:
              summary: The backup of a lacks the writes of the last 20m 0s
              description: "Run `kvorumctl status` for details. Check the members' server logs and the target. Until the backup has caught up, save snapshots with `etcdctl snapshot save FILE`. See docs/backup.md#when-the-backup-is-behind."
      - {eval_time: 60m, alertname: kvorumBackupFarBehind}
      - eval_time: 70m
        alertname: kvorumBackupFarBehind
        exp_alerts:
          - exp_labels: {severity: critical, job: a}
            exp_annotations:
              summary: The backup of a is more than an hour behind
              description: Save a snapshot, and run kvorumctl status. See docs/backup.md#when-the-backup-is-behind.
      - eval_time: 22m
        alertname: kvorumBackupFailing
        exp_alerts:
          - exp_labels: {severity: warning, job: a, instance: a}
            exp_annotations:
              summary: a keeps failing to access its backup
              description: Its server log gives the error. See docs/backup.md#when-the-backup-is-behind.
  - name: a gap that a former host has recorded, and one that a peer fills
    interval: 1m
    input_series:
      - {series: 'kvorum_backup_recent_gap{job="a", instance="a"}', values: 1x20}
      - {series: 'kvorum_backup_recent_gap{job="b", instance="b"}', values: 0x4 1 0x14}
    alert_rule_test:
      - eval_time: 20m
        alertname: kvorumBackupGap
        exp_alerts:
          - exp_labels: {severity: warning, job: a}
            exp_annotations:
              summary: The backup of a has a gap, whose revisions cannot be restored
              description: kvorumutl backup list shows the restorable ranges. See docs/backup.md#when-the-backup-has-a-gap.
  - name: members with separate backup targets, and a rolling change of the target
    interval: 1m
    input_series:
      - {series: 'kvorum_backup_timelines_differ{job="a", instance="a"}', values: 1x20}
      - {series: 'kvorum_backup_timelines_differ{job="b", instance="b"}', values: 0x10 1x9}
    alert_rule_test:
      - eval_time: 20m
        alertname: kvorumBackupTimelinesDiffer
        exp_alerts:
          - exp_labels: {severity: warning, job: a}
            exp_annotations:
              summary: The members of a use different backup timelines
              description: "Run `kvorumctl status` for details. If this persists, check that --backup-url leads to the same storage on every member; a file URL needs a shared volume. See docs/backup.md#continuous-backup."
  - name: faults of a backup that last, and a key rotation that is over soon
    interval: 1m
    input_series:
      - {series: 'kvorum_backup_key_mismatch{job="a", instance="a"}', values: 1x10}
      - {series: 'kvorum_backup_timeline_vanished{job="a", instance="a"}', values: 1x10}
      - {series: 'kvorum_backup_timeline_forked{job="a", instance="a"}', values: 1x10}
      - {series: 'kvorum_backup_target_shared{job="a", instance="a"}', values: 1x10}
      - {series: 'kvorum_backup_time_ahead_seconds{job="a", instance="a"}', values: 7200x10}
      - {series: 'kvorum_backup_key_mismatch{job="b", instance="b"}', values: 0x6 1x3}
      - {series: 'kvorum_backup_time_ahead_seconds{job="b", instance="b"}', values: 30x10}
    alert_rule_test:
      - eval_time: 10m
        alertname: kvorumBackupKeyMismatch
        exp_alerts:
          - exp_labels: {severity: warning, job: a, instance: a}
            exp_annotations:
              summary: The backup keys of a do not match its backup
              description: "Run `kvorumctl status` for details. Give every member the same --backup-key-file. Members reread the file within a minute; restart those that lack the flag or run 0.5.0 or earlier. A member that lacks the backup's key uploads nothing. See docs/backup.md#encryption."
      - eval_time: 10m
        alertname: kvorumBackupTimelineVanished
        exp_alerts:
          - exp_labels: {severity: warning, job: a}
            exp_annotations:
              summary: A backup timeline of a has vanished from its target
              description: "Run `kvorumctl status` for details. Check that the target is mounted, that --backup-url is right, and that no lifecycle rule deletes objects. Then delete the directory v1/TIMELINE/notice of the current timeline from the target. See docs/backup.md#when-a-timeline-is-lost-or-shared."
      - eval_time: 10m
        alertname: kvorumBackupTimelineForked
        exp_alerts:
          - exp_labels: {severity: warning, job: a}
            exp_annotations:
              summary: A backup timeline of a has writes that the cluster lacks
              description: "Run `kvorumctl status` for details. Either a copy of the cluster has used the same --backup-url, or this cluster was reverted and has lost those writes. Stop any copy. Then delete the directory v1/TIMELINE/notice of the current timeline from the target. See docs/backup.md#when-a-timeline-is-lost-or-shared."
      - eval_time: 10m
        alertname: kvorumBackupTargetShared
        exp_alerts:
          - exp_labels: {severity: warning, job: a}
            exp_annotations:
              summary: Another cluster has a newer timeline in the backup target of a
              description: "Run `kvorumctl status` for details. Give the other cluster its own --backup-url, and move its timeline out of the target. Until then, restore only by the name of a timeline. See docs/backup.md#when-a-timeline-is-lost-or-shared."
      - eval_time: 10m
        alertname: kvorumBackupTimeAhead
        exp_alerts:
          - exp_labels: {severity: warning, job: a, instance: a}
            exp_annotations:
              summary: The times in the backup are ahead of the clock of a
              description: "Run `kvorumctl status` for details. Correct the member's clock. If it is right, an earlier clock was ahead: move the timeline out of the target, and the cluster starts a new one. See docs/backup.md#clocks."
  - name: a restore drill that fails, and a backup without drills
    interval: 1m
    input_series:
      - {series: 'kvorum_backup_drill_failed{job="a", instance="a"}', values: 1x20 0x20}
      - {series: 'kvorum_backup_drill_failed{job="a", instance="restarted"}', values: 0x40}
      - {series: 'kvorum_backup_drill_failed{job="never", instance="b"}', values: 0x40}
    alert_rule_test:
      - eval_time: 10m
        alertname: kvorumBackupDrillFailed
        exp_alerts:
          - exp_labels: {severity: warning, job: a}
            exp_annotations:
              summary: The last restore drill did not verify the backup of a
              description: "Run `kvorumctl status` for details. Fix the cause and run the drill again. Until it succeeds, save snapshots with `etcdctl snapshot save FILE`. See docs/backup.md#when-a-drill-fails-or-is-old."
      - {eval_time: 30m, alertname: kvorumBackupDrillFailed}
  - name: a prefix is close to its quota
    interval: 1m
    input_series:
      - {series: 'kvorum_prefix_quota_used_bytes{job="a", instance="a", prefix="/full/"}', values: 95x10}
      - {series: 'kvorum_prefix_quota_limit_bytes{job="a", instance="a", prefix="/full/"}', values: 100x10}
      - {series: 'kvorum_prefix_quota_used_bytes{job="a", instance="a", prefix="/half/"}', values: 100x10}
      - {series: 'kvorum_prefix_quota_limit_bytes{job="a", instance="a", prefix="/half/"}', values: 200x10}
      - {series: 'kvorum_prefix_quota_used_bytes{job="a", instance="a", prefix="/exact/"}', values: 85x10}
      - {series: 'kvorum_prefix_quota_limit_bytes{job="a", instance="a", prefix="/exact/"}', values: 100x10}
      - {series: 'kvorum_prefix_quota_limit_bytes{job="a", instance="a", parent="/r/"}', values: 100x10}
      - {series: 'kvorum_prefix_quota_used_bytes{job="a", instance="a", parent="/r/", prefix="/r/c/"}', values: 80x10}
      - {series: 'kvorum_prefix_quota_limit_bytes{job="a", instance="a", parent="/r/", prefix="/r/c/"}', values: 100x10}
    alert_rule_test:
      - eval_time: 10m
        alertname: kvorumPrefixQuotaLowSpace
        exp_alerts:
          - exp_labels: {severity: warning, job: a, prefix: /full/}
            exp_annotations:
              summary: /full/ in a is using 95% of its quota
              description: Run kvorumctl usage for the prefix. See docs/space.md#quotas-by-prefix.
          - exp_labels: {severity: warning, job: a, prefix: /r/c/}
            exp_annotations:
              summary: /r/c/ in a is using 80% of its quota
              description: Run kvorumctl usage for the prefix. See docs/space.md#quotas-by-prefix.
