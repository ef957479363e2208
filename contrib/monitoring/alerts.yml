# Alert rules for the jobs of prometheus.yml. The manual's page alerts.md says what to do
# about each. After a change, run: promtool test rules alerts_test.yml

groups:
  - name: skaidb-availability
    rules:
      - alert: SkaidbNodeDown
        expr: up{job="skaidb-storage"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Storage node {{ $labels.instance }} does not answer."

      - alert: SkaidbGatewayDown
        expr: up{job="skaidb-gateway"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Gateway {{ $labels.instance }} does not answer."

      - alert: SkaidbNotReady
        expr: skaidb_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not been ready for five minutes."

      - alert: SkaidbNodeUnreachable
        expr: skaidb_node_members_alive < skaidb_node_members
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} cannot reach all other nodes."

      - alert: SkaidbNoQuorum
        expr: max by (job) (skaidb_cluster_groups_without_quorum) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Some shards have no quorum and no leader; statements that need them fail."

      - alert: SkaidbLeadershipUnstable
        expr: rate(skaidb_node_elections_total[5m]) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} keeps winning elections, so leadership keeps changing."

      - alert: SkaidbDiskStalled
        expr: skaidb_node_disk_stalled > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of node {{ $labels.instance }} does not complete its flushes."

      - alert: SkaidbDiskSlow
        expr: skaidb_node_disk_slow > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The disk of node {{ $labels.instance }} is slow."

      - alert: SkaidbNodeSlow
        expr: skaidb_node_slow > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} is much slower than its peers."

      - alert: SkaidbIncomingBlocked
        expr: skaidb_node_incoming_blocked > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Other nodes cannot connect to node {{ $labels.instance }}."

      - alert: SkaidbOutgoingBlocked
        expr: skaidb_node_outgoing_blocked > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} cannot connect to the other nodes."

      - alert: SkaidbLinkBroken
        expr: skaidb_net_detours > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reaches a node only through another node."

      - alert: SkaidbClockSkew
        expr: skaidb_node_clock_wrong == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The clock of node {{ $labels.instance }} has jumped, or differs from the other nodes' clocks."

  - name: skaidb-replication
    rules:
      - alert: SkaidbUnderReplicated
        expr: max by (job) (skaidb_cluster_groups_under_replicated) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Some shards have a replica on an unreachable node."

      - alert: SkaidbSingleReplica
        expr: max by (job) (skaidb_cluster_groups_single_replica and skaidb_cluster_nodes > 1) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The cluster has several nodes, but some shards have only one replica."

      - alert: SkaidbTableDegraded
        expr: max by (job) (skaidb_cluster_tables_degraded) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Some tables survive fewer failures than their placement intends."

      - alert: SkaidbTableNeedsZone
        expr: max by (job) ((skaidb_cluster_tables_surviving_node + skaidb_cluster_tables_surviving_nothing) and skaidb_cluster_zones > 2) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The cluster has three or more zones, but some tables would not survive the loss of one."

      - alert: SkaidbRepairBlocked
        expr: max by (job) (skaidb_cluster_repair_replicas_blocked) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Some replicas of a dead node cannot be rebuilt."

      - alert: SkaidbMaintenanceLeftOn
        expr: max by (job) (skaidb_cluster_maintenance) > 0
        for: 12h
        labels: {severity: warning}
        annotations:
          summary: "Self-repair has been suspended for twelve hours."

      - alert: SkaidbReplicationLag
        expr: skaidb_node_group_age_seconds > 10
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A follower of node {{ $labels.instance }} has been behind for more than ten seconds."

      - alert: SkaidbReplicasIncomplete
        expr: skaidb_node_groups_incomplete > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} has been resynchronizing replicas for 30 minutes."

      - alert: SkaidbReplicaDiverged
        expr: increase(skaidb_node_scrub_differences_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} found a replica that differed from the others."

      - alert: SkaidbNodeRebuilt
        expr: skaidb_node_last_rebuild_timestamp_seconds > 0 and skaidb_node_last_rebuild_timestamp_seconds > time() - 86400
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} found a damaged file within the last day, and began to rebuild itself."

      - alert: SkaidbDamagedFiles
        expr: skaidb_node_damaged > 0
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} has had damaged files for 30 minutes."

      - alert: SkaidbIndexFault
        expr: max_over_time(skaidb_node_index_fault_timestamp_seconds[1h]) > time() - 3600
        labels: {severity: critical}
        annotations:
          summary: "Index {{ $labels.database }}.{{ $labels.schema }}.{{ $labels.name }} failed on node {{ $labels.instance }}, because its expression crashed or exceeded a limit."

      - alert: SkaidbRequestCrashed
        expr: max_over_time(skaidb_node_request_crash_timestamp_seconds[1h]) > time() - 3600
        labels: {severity: warning}
        annotations:
          summary: "An expression of a statement on table {{ $labels.database }}.{{ $labels.schema }}.{{ $labels.name }} crashed on node {{ $labels.instance }}."

      - alert: SkaidbCrashCaught
        expr: increase(skaidb_crashes_caught_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "A built-in function crashed inside process {{ $labels.instance }}, which continues."

      - alert: SkaidbTransitionStuck
        expr: |-
          max by (job) (skaidb_cluster_groups_moving > 0 and changes(skaidb_cluster_groups_moving[15m]) == 0)
          unless on () sum(rate(skaidb_node_resync_bytes_total[15m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Replicas are being relocated, but the relocation makes no progress."

      - alert: SkaidbWitnessBehind
        expr: time() - (skaidb_node_mirrored_seconds > 0) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Witness {{ $labels.instance }} is more than five minutes behind the cluster."

      - alert: SkaidbSubscriptionLag
        expr: max by (job) (skaidb_gateway_subscription_lag_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A subscription is more than five minutes behind its publisher."
      - alert: SkaidbSubscriptionFailing
        expr: max by (job) (skaidb_gateway_subscriptions_failing) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "An error has stopped a subscription."
      - alert: SkaidbSlotLag
        expr: max by (job) (skaidb_gateway_replication_slot_lag_seconds) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The consumer of a replication slot is more than 15 minutes behind."
      - alert: SkaidbSlotLost
        expr: max by (job) (skaidb_gateway_replication_slots_lost) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A replication slot has been invalidated."

      - alert: SkaidbArchiveBehind
        expr: time() - (skaidb_gateway_archive_complete_timestamp_seconds > 0) > 600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ $labels.instance }} lacks more than the last ten minutes of commits."
      - alert: SkaidbStandbyBehind
        expr: >-
          max by (job) (time() - (skaidb_gateway_standby_replay_timestamp_seconds > 0)) > 300
          or max by (job) (skaidb_gateway_standby_lag_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A standby lacks more than the last five minutes of commits."
      - alert: SkaidbClusterDisplaced
        expr: max by (job) (skaidb_gateway_cluster_displaced) > 0
        labels: {severity: critical}
        annotations:
          summary: "The cluster is read-only, because another one has been promoted."
      - alert: SkaidbBackupOverdue
        expr: time() - (skaidb_gateway_backup_due_timestamp_seconds > 0) > 6 * 3600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A scheduled backup of {{ $labels.instance }} is overdue."
      - alert: SkaidbIndexFailed
        expr: max by (job) (skaidb_gateway_failed_indexes) > 0
        labels: {severity: critical}
        annotations:
          summary: "Indexes have failed on some nodes, and queries cannot use them there."
      - alert: SkaidbIndexOutdated
        expr: skaidb_gateway_outdated_indexes > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Indexes were built with other library versions than {{ $labels.instance }} has."

  - name: skaidb-resources
    rules:
      - alert: SkaidbDiskNearlyFull
        expr: |-
          skaidb_engine_disk_free_bytes - skaidb_engine_disk_reserve_bytes
          < 0.1 * (skaidb_engine_disk_size_bytes > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} can use less than another tenth of its disk before it refuses writes."

      - alert: SkaidbDiskFull
        expr: skaidb_engine_disk_full == 1
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} refuses writes because its disk is full."

      - alert: SkaidbCertificateExpiresSoon
        expr: (skaidb_tls_certificate_expiry_timestamp_seconds > 0) - time() < 21 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The TLS certificate of {{ $labels.instance }} expires within three weeks."

      - alert: SkaidbCertificateExpiring
        expr: (skaidb_tls_certificate_expiry_timestamp_seconds > 0) - time() < 3 * 86400
        labels: {severity: critical}
        annotations:
          summary: "The TLS certificate of {{ $labels.instance }} has expired or expires within three days."

      - alert: SkaidbCAExpiresSoon
        expr: (skaidb_tls_ca_expiry_timestamp_seconds > 0) - time() < 60 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A CA certificate that {{ $labels.instance }} trusts expires within 60 days."

      - alert: SkaidbReloadFailed
        expr: increase(skaidb_reload_failures_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} could not reload its certificates or authentication rules."

      - alert: SkaidbConnectionsNearLimit
        expr: skaidb_gateway_sessions > 0.8 * (skaidb_gateway_sessions_max > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Gateway {{ $labels.instance }} uses more than 80% of connections_max."

  - name: skaidb-statements
    rules:
      - alert: SkaidbErrorRateHigh
        expr: |-
          sum by (job, instance) (rate(skaidb_gateway_errors_total{class=~"08|40|53|57|58|XX"}[5m]))
          > 0.05 * sum by (job, instance) (rate(skaidb_gateway_statement_duration_seconds_count[5m])) + 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "More than 5% of the statements on gateway {{ $labels.instance }} fail with server errors or conflicts."

      - alert: SkaidbOutcomesUnknown
        expr: increase(skaidb_gateway_outcomes_unknown_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Gateway {{ $labels.instance }} could not tell clients whether their writes were applied (40003)."

      - alert: SkaidbLatencyHigh
        expr: |-
          histogram_quantile(0.99, sum by (job, instance, le)
            (rate(skaidb_gateway_statement_duration_seconds_bucket{kind=~"select|insert|update|delete|commit"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "More than 1% of the queries and commits on gateway {{ $labels.instance }} take over a second."

      - alert: SkaidbTransactionInDoubt
        expr: skaidb_node_prepared_oldest_seconds > 60
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A two-phase commit on node {{ $labels.instance }} has been undecided for over a minute and blocks its rows."

      - alert: SkaidbLoginFailures
        expr: rate(skaidb_gateway_authentication_failures_total[5m]) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "More than 30 logins a minute fail on gateway {{ $labels.instance }}."

      - alert: SkaidbObjectIdsLow
        expr: skaidb_node_object_ids_left > 0 and skaidb_node_object_ids_left < 10000000
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} sees fewer than ten million object ids left."
