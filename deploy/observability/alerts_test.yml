rule_files: [alerts.yml]
evaluation_interval: 5s
tests:
  - name: a primary is missing
    interval: 5s
    input_series:
      - {series: 'sandstore_log_primary{instance="sandstore-0"}', values: "1x3 0x20"}
      - {series: 'sandstore_log_primary{instance="sandstore-1"}', values: "0x23"}
    alert_rule_test:
      - {eval_time: 15s, alertname: SandstoreNoPrimary, exp_alerts: []}
      - eval_time: 60s
        alertname: SandstoreNoPrimary
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: The cluster has no primary; writes fail.
              action: "No majority of the voters can reach each other: check make k8s-status and the dashboard."
  - name: a primary that moves is no alarm
    interval: 5s
    input_series:
      - {series: 'sandstore_log_primary{instance="sandstore-0"}', values: "1 1 0 0 0 0 0 0 0 0 0 0"}
      - {series: 'sandstore_log_primary{instance="sandstore-1"}', values: "0 0 0 1 1 1 1 1 1 1 1 1"}
    alert_rule_test:
      - {eval_time: 55s, alertname: SandstoreNoPrimary, exp_alerts: []}
  - name: a member alerts only while the primary reports it as out
    interval: 30s
    input_series:
      - {series: 'sandstore_log_primary{instance="sandstore-0"}', values: "1x10"}
      - {series: 'sandstore_log_primary{instance="sandstore-1"}', values: "0x10"}
      - {series: 'sandstore_member_state{instance="sandstore-0",member="sandstore-3",state="out"}', values: "1x5 stale"}
      - {series: 'sandstore_member_state{instance="sandstore-1",member="sandstore-3",state="out"}', values: "1x10"}
      - {series: 'sandstore_member_state{instance="sandstore-0",member="sandstore-4",state="draining"}', values: "1x10"}
    alert_rule_test:
      - {eval_time: 30s, alertname: SandstoreMemberOut, exp_alerts: []}
      - eval_time: 2m
        alertname: SandstoreMemberOut
        exp_alerts:
          - exp_labels: {severity: warning, member: sandstore-3}
            exp_annotations:
              summary: sandstore-3 was unresponsive and is marked out.
              action: "Its blocks are being replicated elsewhere. Start it, or use sandstore node replace or sandstore node remove."
      - {eval_time: 4m, alertname: SandstoreMemberOut, exp_alerts: []}
  - name: a node is down
    interval: 5s
    input_series:
      - {series: 'up{job="sandstore",instance="sandstore-2"}', values: "1x2 0x20"}
    alert_rule_test:
      - {eval_time: 20s, alertname: SandstoreNodeDown, exp_alerts: []}
      - eval_time: 90s
        alertname: SandstoreNodeDown
        exp_alerts:
          - exp_labels: {severity: warning, job: sandstore, instance: sandstore-2}
            exp_annotations: {summary: sandstore-2 is unreachable., action: make k8s-logs-crash POD=sandstore-2}
  - name: a node is not ready
    interval: 5s
    input_series:
      - {series: 'sandstore_ready{instance="sandstore-1"}', values: "0x60"}
    alert_rule_test:
      - {eval_time: 1m, alertname: SandstoreNotReady, exp_alerts: []}
      - eval_time: 4m
        alertname: SandstoreNotReady
        exp_alerts:
          - exp_labels: {severity: warning, instance: sandstore-1}
            exp_annotations: {summary: sandstore-1 has not been ready for two minutes., action: Check its /readyz for the reason.}
  - name: a member lags
    interval: 5s
    input_series:
      - {series: 'sandstore_log_member_lag_entries{member="sandstore-2"}', values: "6000x40"}
      - {series: 'sandstore_log_member_lag_entries{member="sandstore-1"}', values: "10x40"}
    alert_rule_test:
      - eval_time: 2m
        alertname: SandstoreMemberLags
        exp_alerts:
          - exp_labels: {severity: warning, member: sandstore-2}
            exp_annotations:
              summary: sandstore-2 is 6000 entries behind the primary.
              action: Its disk or network is too slow, or it is catching up after a restart or disk loss.
  - name: a disk fills up
    interval: 5s
    input_series:
      - {series: 'sandstore_disk_free_bytes{instance="sandstore-0"}', values: "5x40"}
      - {series: 'sandstore_disk_size_bytes{instance="sandstore-0"}', values: "100x40"}
      - {series: 'sandstore_disk_free_bytes{instance="sandstore-1"}', values: "50x40"}
      - {series: 'sandstore_disk_size_bytes{instance="sandstore-1"}', values: "100x40"}
    alert_rule_test:
      - eval_time: 2m
        alertname: SandstoreDiskFillsUp
        exp_alerts:
          - exp_labels: {severity: warning, instance: sandstore-0}
            exp_annotations:
              summary: sandstore-0 has less than 10 % of its disk free.
              action: Delete files or enlarge its volume. Writes fail with ENOSPC once only the reserve is left.
  - name: a node cannot store its replicas
    interval: 5s
    input_series:
      - {series: 'sandstore_degraded{instance="sandstore-0"}', values: "1x40"}
      - {series: 'sandstore_degraded{instance="sandstore-1"}', values: "1x5 0x35"}
    alert_rule_test:
      - eval_time: 2m
        alertname: SandstoreDegraded
        exp_alerts:
          - exp_labels: {severity: warning, instance: sandstore-0}
            exp_annotations:
              summary: sandstore-0 cannot store its replicas.
              action: "New data has fewer copies. sandstore status gives the reason: free or add space, or replace the disk."
  - name: scrubbing is too slow
    interval: 30s
    input_series:
      - {series: 'sandstore_scrub_oldest_unchecked_age_seconds{instance="sandstore-0"}', values: "2600000+30x40"}
      - {series: 'sandstore_scrub_oldest_unchecked_age_seconds{instance="sandstore-1"}', values: "2500000+30x40"}
    alert_rule_test:
      - eval_time: 15m
        alertname: SandstoreScrubOverdue
        exp_alerts:
          - exp_labels: {severity: warning, instance: sandstore-0}
            exp_annotations:
              summary: sandstore-0 may have blocks that were not verified for 30 days.
              action: Lower SANDSTORE_SCRUB_MS.
  - name: damage is found
    interval: 5s
    input_series:
      - {series: 'sandstore_blocks_corrupt_found_total{instance="sandstore-0"}', values: "0x5 2x40"}
      - {series: 'sandstore_blocks_corrupt_found_total{instance="sandstore-1"}', values: "7x45"}
    alert_rule_test:
      - eval_time: 2m
        alertname: SandstoreCorruption
        exp_alerts:
          - exp_labels: {severity: warning, instance: sandstore-0}
            exp_annotations:
              summary: sandstore-0 found corrupt blocks on its disk.
              action: They are repaired from other replicas. Replace the disk if this recurs.
  - name: a scheduled snapshot fails
    interval: 5s
    input_series:
      - {series: 'sandstore_schedule_failures_total{instance="sandstore-0"}', values: "0x5 1x40"}
      - {series: 'sandstore_schedule_failures_total{instance="sandstore-1"}', values: "7x45"}
    alert_rule_test:
      - eval_time: 2m
        alertname: SandstoreScheduledSnapshotFails
        exp_alerts:
          - exp_labels: {severity: warning, instance: sandstore-0}
            exp_annotations:
              summary: sandstore-0 could not take a scheduled snapshot.
              action: New changes cannot be undone. Its log names the directory and the reason.
  - name: copies are missing for long
    interval: 30s
    input_series:
      - {series: 'sandstore_blocks_under_replicated{instance="sandstore-0"}', values: "12x40"}
    alert_rule_test:
      - {eval_time: 5m, alertname: SandstoreUnderReplicated, exp_alerts: []}
      - eval_time: 15m
        alertname: SandstoreUnderReplicated
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: 12 blocks have been under-replicated for ten minutes.
              action: "A node is down or full: check its /readyz."
  - name: a node starts again and again
    interval: 30s
    input_series:
      - {series: 'process_start_time_seconds{job="sandstore",instance="sandstore-2"}', values: "1 1 2 2 3 3 4 4 4 4"}
      - {series: 'process_start_time_seconds{job="sandstore",instance="sandstore-1"}', values: "1 1 1 1 2 2 2 2 2 2"}
    alert_rule_test:
      - eval_time: 4m
        alertname: SandstoreCrashLoop
        exp_alerts:
          - exp_labels: {severity: critical, job: sandstore, instance: sandstore-2}
            exp_annotations:
              summary: sandstore-2 started 3 times in ten minutes.
              action: make k8s-logs-crash POD=sandstore-2; make k8s-rollback if this began with an update.
