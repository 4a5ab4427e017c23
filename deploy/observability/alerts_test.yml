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
          - exp_labels: {severity: critical, code: no_primary}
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
              action: make k8s-logs-crash POD=sandstore-2; make k8s-rollback or helm rollback if this began with an update.
  - name: a condition alerts only while the primary reports it
    interval: 30s
    input_series:
      - {series: 'sandstore_log_primary{instance="sandstore-0"}', values: "1x40"}
      - {series: 'sandstore_log_primary{instance="sandstore-1"}', values: "0x40"}
      - {series: 'sandstore_health_condition{instance="sandstore-0",code="member_out",severity="warning",node="sandstore-3"}', values: "1x5 stale"}
      - {series: 'sandstore_health_condition{instance="sandstore-1",code="member_out",severity="warning",node="sandstore-3"}', values: "1x10"}
    alert_rule_test:
      - {eval_time: 30s, alertname: SandstoreMemberOut, exp_alerts: []}
      - eval_time: 2m
        alertname: SandstoreMemberOut
        exp_alerts:
          - exp_labels: {severity: warning, code: member_out, node: sandstore-3, instance: sandstore-3, member: sandstore-3}
            exp_annotations:
              summary: "sandstore-3 was unresponsive and is marked out."
              action: "Its blocks are being replicated elsewhere. Start it, or use sandstore node replace or sandstore node remove."
      - {eval_time: 4m, alertname: SandstoreMemberOut, exp_alerts: []}
  - name: a code without a condition is no alarm
    interval: 30s
    input_series:
      - {series: 'sandstore_log_primary{instance="sandstore-0"}', values: "1x40"}
      - {series: 'sandstore_log_primary{instance="sandstore-1"}', values: "0x40"}
      - {series: 'sandstore_health_condition{instance="sandstore-0",code="heap_full",severity="critical"}', values: "0x5 1x10"}
    alert_rule_test:
      - {eval_time: 2m, alertname: SandstoreHeapFull, exp_alerts: []}
      - eval_time: 5m
        alertname: SandstoreHeapFull
        exp_alerts:
          - exp_labels: {severity: critical, code: heap_full}
            exp_annotations:
              summary: "Metadata fills the heap, so writes fail with ENOSPC."
              action: "On raft and flash: sandstore profile change large. Otherwise delete files or enlarge the heap."
  - name: data is lost
    interval: 30s
    input_series:
      - {series: 'sandstore_log_primary{instance="sandstore-0"}', values: "1x40"}
      - {series: 'sandstore_log_primary{instance="sandstore-1"}', values: "0x40"}
      - {series: 'sandstore_health_condition{instance="sandstore-0",code="data_lost",severity="critical"}', values: "1x10"}
      - {series: 'sandstore_health_condition{instance="sandstore-1",code="data_lost",severity="critical"}', values: "1x10"}
    alert_rule_test:
      - eval_time: 2m
        alertname: SandstoreDataLost
        exp_alerts:
          - exp_labels: {severity: critical, code: data_lost}
            exp_annotations:
              summary: "Blocks have no intact replica, so reads of that data fail."
              action: "sandstore fsck names the files; restore or delete them."
  - name: replicas are missing for long
    interval: 30s
    input_series:
      - {series: 'sandstore_log_primary{instance="sandstore-0"}', values: "1x40"}
      - {series: 'sandstore_log_primary{instance="sandstore-1"}', values: "0x40"}
      - {series: 'sandstore_health_condition{instance="sandstore-0",code="replicas_missing",severity="warning"}', values: "1x40"}
    alert_rule_test:
      - {eval_time: 5m, alertname: SandstoreUnderReplicated, exp_alerts: []}
      - eval_time: 15m
        alertname: SandstoreUnderReplicated
        exp_alerts:
          - exp_labels: {severity: warning, code: replicas_missing}
            exp_annotations:
              summary: "Blocks have lacked replicas for ten minutes."
              action: "sandstore status shows the nodes that are down or full."
  - name: corruption alerts immediately
    interval: 30s
    input_series:
      - {series: 'sandstore_log_primary{instance="sandstore-0"}', values: "1x40"}
      - {series: 'sandstore_log_primary{instance="sandstore-1"}', values: "0x40"}
      - {series: 'sandstore_health_condition{instance="sandstore-0",code="corruption_found",severity="warning",node="sandstore-1"}', values: "1x10"}
    alert_rule_test:
      - eval_time: 10s
        alertname: SandstoreCorruption
        exp_alerts:
          - exp_labels: {severity: warning, code: corruption_found, node: sandstore-1, instance: sandstore-1}
            exp_annotations:
              summary: "sandstore-1 found corrupt blocks on its disk."
              action: "They are repaired from other replicas. Replace the disk if this recurs."
  - name: a node that cannot be scraped either alerts only as down
    interval: 30s
    input_series:
      - {series: 'sandstore_log_primary{instance="sandstore-0"}', values: "1x40"}
      - {series: 'sandstore_log_primary{instance="sandstore-1"}', values: "0x40"}
      - {series: 'sandstore_health_condition{instance="sandstore-0",code="node_down",severity="warning",node="sandstore-2"}', values: "1x20"}
      - {series: 'up{job="sandstore",instance="sandstore-2"}', values: "1x5 0x15"}
    alert_rule_test:
      - eval_time: 2m
        alertname: SandstoreNodeUnresponsive
        exp_alerts:
          - exp_labels: {severity: warning, code: node_down, node: sandstore-2, instance: sandstore-2}
            exp_annotations:
              summary: "sandstore-2 does not respond to the primary."
              action: "Check its network, and run sandstore status."
      - {eval_time: 5m, alertname: SandstoreNodeUnresponsive, exp_alerts: []}
