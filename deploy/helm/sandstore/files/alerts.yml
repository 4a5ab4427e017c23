# Copied from deploy/observability/alerts.yml by 'make k8s-generate'. Edit that file.
# Tested by alerts_test.yml: promtool test rules alerts_test.yml
groups:
  - name: sandstore
    rules:
      # These three watch from outside, and fire when no primary can report.
      - alert: SandstoreNoPrimary
        expr: max(sandstore_log_primary) == 0
        for: 15s
        labels: {severity: critical, code: no_primary}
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
      - alert: SandstoreCrashLoop
        expr: changes(process_start_time_seconds{job=~"sandstore.*"}[10m]) > 2
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} started {{ $value }} times in ten minutes."
          action: "make k8s-logs-crash POD={{ $labels.instance }}; make k8s-rollback or helm rollback if this began with an update."

      # The health conditions of 'sandstore status', with their labels code, severity and node.
      # The labels instance and member repeat the node, for routes and silences that match them.
      # Only the primary's view counts: a partitioned or removed node reports a stale one.
      - record: sandstore:health_condition
        expr: |
          label_replace(
            max by (job, code, severity, node) (sandstore_health_condition > 0 and on (instance) sandstore_log_primary == 1),
            "instance", "$1", "node", "(.+)")
      - alert: SandstoreDataLost
        expr: sandstore:health_condition{code="data_lost"}
        for: 1m
        annotations:
          summary: "Blocks have no intact replica, so reads of that data fail."
          action: "sandstore fsck names the files; restore or delete them."
      - alert: SandstoreDataUnavailable
        expr: sandstore:health_condition{code="data_unavailable"}
        for: 1m
        annotations:
          summary: "All replicas of some blocks are on nodes that do not respond."
          action: "Start the nodes that sandstore status lists."
      - alert: SandstoreHeapFull
        expr: sandstore:health_condition{code="heap_full"}
        for: 1m
        annotations:
          summary: "Metadata fills the heap, so writes fail with ENOSPC."
          action: "On raft and flash: sandstore profile change large. Otherwise delete files or enlarge the heap."
      - alert: SandstoreBlockIndexFull
        expr: sandstore:health_condition{code="block_index_full"}
        for: 1m
        annotations:
          summary: "The block index fills the heap, so writes fail with ENOSPC."
          action: "Delete files, or restart the nodes with a larger heap."
      - alert: SandstoreDiskFull
        expr: sandstore:health_condition{code="disk_full"}
        for: 1m
        annotations:
          summary: "The disks are full, so writes fail with ENOSPC."
          action: "sandstore df; delete files or snapshots, or add space."
      - alert: SandstoreDegraded
        expr: sandstore:health_condition{code="node_degraded"}
        for: 1m
        annotations:
          summary: "{{ $labels.node }} cannot store its replicas, so new data has fewer copies."
          action: "sandstore status gives the reason: free or add space, or replace the disk."
      - alert: SandstoreNodeUnresponsive
        expr: sandstore:health_condition{code="node_down"} unless on () up{job=~"sandstore.*"} == 0
        for: 1m
        annotations:
          summary: "{{ $labels.node }} does not respond to the primary."
          action: "Check its network, and run sandstore status."
      - alert: SandstoreMemberOut
        expr: sandstore:health_condition{code="member_out"}
        for: 1m
        labels: {member: "{{ $labels.node }}"}
        annotations:
          summary: "{{ $labels.node }} was unresponsive and is marked out."
          action: "Its blocks are being replicated elsewhere. Start it, or use sandstore node replace or sandstore node remove."
      - alert: SandstoreDiskFailed
        expr: sandstore:health_condition{code="disk_failed"}
        for: 1m
        annotations:
          summary: "A disk of {{ $labels.node }} has failed, is missing or does not respond."
          action: "sandstore disk list; mount, replace or drain the disk."
      - alert: SandstoreNotReady
        expr: sandstore:health_condition{code="node_not_ready"}
        for: 2m
        annotations:
          summary: "{{ $labels.node }} has not been ready for two minutes."
          action: "sandstore status gives the reason."
      - alert: SandstoreMemberLags
        expr: sandstore:health_condition{code="member_lags"}
        for: 1m
        labels: {member: "{{ $labels.node }}"}
        annotations:
          summary: "{{ $labels.node }} is over 5,000 entries behind the primary."
          action: "Its disk or network is too slow, or it is catching up after a restart or disk loss."
      - alert: SandstoreUnderReplicated
        expr: sandstore:health_condition{code="replicas_missing"}
        for: 10m
        annotations:
          summary: "Blocks have lacked replicas for ten minutes."
          action: "sandstore status shows the nodes that are down or full."
      - alert: SandstoreHeapFillsUp
        expr: sandstore:health_condition{code="heap_filling"}
        for: 5m
        annotations:
          summary: "Metadata takes over 80 % of the heap that it may use."
          action: "On raft and flash: sandstore profile change large. Otherwise delete files or enlarge the heap."
      - alert: SandstoreBlockIndexFillsUp
        expr: sandstore:health_condition{code="block_index_filling"}
        for: 5m
        annotations:
          summary: "The block index takes over 80 % of the heap that it may use."
          action: "Delete files, or restart the nodes with a larger heap."
      - alert: SandstoreDiskFillsUp
        expr: sandstore:health_condition{code="disk_filling"}
        for: 1m
        annotations:
          summary: "The disk of {{ $labels.node }} is over 80 % full."
          action: "sandstore df; delete files or snapshots, or add space."
      - alert: SandstoreDrainStalled
        expr: sandstore:health_condition{code="drain_stalled"}
        for: 1m
        annotations:
          summary: "The drain of {{ $labels.node }} makes no progress."
          action: "sandstore status shows what it waits for; sandstore node drain --undo cancels it."
      - alert: SandstoreCorruption
        expr: sandstore:health_condition{code="corruption_found"}
        annotations:
          summary: "{{ $labels.node }} found corrupt blocks on its disk."
          action: "They are repaired from other replicas. Replace the disk if this recurs."
      - alert: SandstoreScrubOverdue
        expr: sandstore:health_condition{code="scrub_overdue"}
        for: 10m
        annotations:
          summary: "{{ $labels.node }} may have blocks that were not verified for 30 days."
          action: "Keep the node running until it catches up. Unset SANDSTORE_SCRUB_MS if it is set."
      - alert: SandstoreFeatureLevelStuck
        expr: sandstore:health_condition{code="level_stuck"}
        for: 1h
        annotations:
          summary: "The feature level cannot rise, so the upgrade is not finished."
          action: "Run sandstore status, which names the member. Upgrade, start or remove it, then run sandstore finalize."
      - alert: SandstoreScheduledSnapshotFails
        expr: sandstore:health_condition{code="schedule_failing"}
        annotations:
          summary: "A scheduled snapshot failed, so new changes cannot be undone."
          action: "The log of the primary names the directory and the reason."
      - alert: SandstoreCertificateExpires
        expr: sandstore:health_condition{code="certificate_expiring"}
        for: 1m
        annotations:
          summary: "The certificate or the CA of {{ $labels.node }} expires soon."
          action: "sandstore certs rotate"
      - alert: SandstoreInsecure
        expr: sandstore:health_condition{code="insecure"}
        for: 1m
        annotations:
          summary: "The cluster has no certificates, so anyone who can reach it has full access."
          action: "sandstore certs create"
