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
            exp_annotations: {summary: c of etcd is unreachable}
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
              description: "Reachable members: 1. Start the others, or see docs/replace-member.md."
          - exp_labels: {severity: critical, job: kvorum-b}
            exp_annotations:
              summary: kvorum-b has lost quorum and cannot accept writes
              description: "Reachable members: 0. Start the others, or see docs/replace-member.md."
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
              description: "Writes are rejected when the quota is exceeded. See docs/space.md."
      - eval_time: 15m
        alertname: etcdNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: etcd, instance: a}
            exp_annotations: {summary: a of etcd has no leader}
