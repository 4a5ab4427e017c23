# Tested by alerts_test.yml: promtool test rules alerts_test.yml
groups:
  - name: sandstore
    rules:
      - alert: SandstoreNoPrimary
        expr: max(sandstore_log_primary) == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: The cluster has no primary; writes fail.
          action: "No majority of the voters can reach each other: check make k8s-status and the dashboard."
      - alert: SandstoreNodeDown
        expr: up{job=~"sandstore.*"} == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is unreachable."
          action: "make k8s-logs-crash POD={{ $labels.instance }}"
      - alert: SandstoreNotReady
        expr: sandstore_ready == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not been ready for two minutes."
          action: "Check its /readyz for the reason."
      - alert: SandstoreMemberLags
        expr: sandstore_log_member_lag_entries > 5000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} is {{ $value }} entries behind the primary."
          action: "Its disk or network is too slow, or it is catching up after a restart or disk loss."
      - alert: SandstoreMemberOut
        # Only the primary's view counts: a partitioned or removed node reports stale members.
        expr: max by (member) (sandstore_member_state{state="out"} and on (instance) sandstore_log_primary == 1)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} was unresponsive and is marked out."
          action: "Its blocks are being replicated elsewhere. Start it, or use sandstore node replace or sandstore node remove."
      - alert: SandstoreDiskFillsUp
        expr: sandstore_disk_free_bytes / sandstore_disk_size_bytes < 0.1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has less than 10 % of its disk free."
          action: "Delete files or enlarge its volume. Writes fail with ENOSPC once only the reserve is left."
      - alert: SandstoreDegraded
        expr: sandstore_degraded == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot store its replicas."
          action: "New data has fewer copies. sandstore status gives the reason: free or add space, or replace the disk."
      - alert: SandstoreScrubOverdue
        expr: sandstore_scrub_oldest_unchecked_age_seconds > 30 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} may have blocks that were not verified for 30 days."
          action: "Lower SANDSTORE_SCRUB_MS."
      - alert: SandstoreCorruption
        expr: increase(sandstore_blocks_corrupt_found_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} found corrupt blocks on its disk."
          action: "They are repaired from other replicas. Replace the disk if this recurs."
      - alert: SandstoreScheduledSnapshotFails
        expr: increase(sandstore_schedule_failures_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} could not take a scheduled snapshot."
          action: "New changes cannot be undone. Its log names the directory and the reason."
      - alert: SandstoreUnderReplicated
        expr: max(sandstore_blocks_under_replicated) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} blocks have been under-replicated for ten minutes."
          action: "A node is down or full: check its /readyz."
      - alert: SandstoreCrashLoop
        expr: changes(process_start_time_seconds{job=~"sandstore.*"}[10m]) > 2
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} started {{ $value }} times in ten minutes."
          action: "make k8s-logs-crash POD={{ $labels.instance }}; make k8s-rollback if this began with an update."
