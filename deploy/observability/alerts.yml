# Tested by alerts_test.yml: promtool test rules alerts_test.yml
groups:
  - name: sandstore
    rules:
      - alert: SandstoreNoPrimary
        expr: max(sandstore_log_primary) == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: No node leads; nothing can be written.
          action: "Fewer than a majority of nodes reach each other: see make k8s-status and the dashboard."
      - alert: SandstoreNodeDown
        expr: up{job=~"sandstore.*"} == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          action: "make k8s-logs-crash POD={{ $labels.instance }}"
      - alert: SandstoreNotReady
        expr: sandstore_ready == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not been ready for two minutes."
          action: "Its /readyz says why."
      - alert: SandstoreMemberLags
        expr: sandstore_log_member_lag_entries > 5000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} is {{ $value }} entries behind the primary."
          action: "Its disk or network is too slow, or it is being refilled."
      - alert: SandstoreDiskFillsUp
        expr: sandstore_disk_free_bytes / sandstore_disk_size_bytes < 0.1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has less than 10 % of its disk free."
          action: "Remove files, or give it a larger volume. At the reserve, writes are refused (ENOSPC)."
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
          summary: "{{ $labels.instance }} found damaged blocks on its disk."
          action: "They are replaced from other nodes; a disk that does this again should go."
      - alert: SandstoreUnderReplicated
        expr: max(sandstore_blocks_under_replicated) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} blocks have too few copies for ten minutes."
          action: "A node is away or full: see its /readyz."
      - alert: SandstoreCrashLoop
        expr: changes(process_start_time_seconds{job=~"sandstore.*"}[10m]) > 2
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} started {{ $value }} times in ten minutes."
          action: "make k8s-logs-crash POD={{ $labels.instance }}; make k8s-rollback if it came with an update."
