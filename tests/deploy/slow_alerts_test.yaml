# For `promtool test rules`: the alerts that fire after days. promtool evaluates every rule at every
# interval from the start, so these tests have a longer interval than those in alerts_test.yaml.
rule_files: [../../deploy/monitoring/alerts.yaml]
evaluation_interval: 30m
tests:
  - name: restore drills that have stopped, that continue, and that never ran
    interval: 5m
    input_series:
      - {series: 'kvorum_backup_last_verified_timestamp_seconds{job="a", instance="a"}', values: 1x880}
      - {series: 'kvorum_backup_last_verified_timestamp_seconds{job="b", instance="b"}', values: 1+300x880}
      - {series: 'kvorum_backup_last_verified_timestamp_seconds{job="b", instance="stale"}', values: 1x880}
      - {series: 'kvorum_backup_last_verified_timestamp_seconds{job="never", instance="c"}', values: 0x880}
    alert_rule_test:
      - {eval_time: 72h, alertname: kvorumBackupDrillOld}
      - eval_time: 73h
        alertname: kvorumBackupDrillOld
        exp_alerts:
          - exp_labels: {severity: warning, job: a}
            exp_annotations:
              summary: The last verified restore of a is more than three days old
              description: Check the timer or the CronJob of the drill. See docs/backup.md#when-a-drill-fails-or-is-old.
