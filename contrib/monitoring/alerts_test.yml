# For each rule of alerts.yml, the instance "bad" triggers it and "good" does not.

rule_files:
  - alerts.yml

evaluation_interval: 1m

tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="skaidb-storage",instance="bad"}', values: '0x40'}
      - {series: 'up{job="skaidb-storage",instance="good"}', values: '1x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbNodeDown
        exp_alerts:
          - exp_labels: {severity: critical, job: skaidb-storage, instance: bad}
            exp_annotations:
              summary: "Storage node bad does not answer."

  - interval: 1m
    input_series:
      - {series: 'up{job="skaidb-gateway",instance="bad"}', values: '0x40'}
      - {series: 'up{job="skaidb-gateway",instance="good"}', values: '1x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbGatewayDown
        exp_alerts:
          - exp_labels: {severity: critical, job: skaidb-gateway, instance: bad}
            exp_annotations:
              summary: "Gateway bad does not answer."

  - interval: 1m
    input_series:
      - {series: 'skaidb_ready{job="skaidb-gateway",instance="bad"}', values: '0x40'}
      - {series: 'skaidb_ready{job="skaidb-gateway",instance="good"}', values: '1x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbNotReady
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-gateway, instance: bad}
            exp_annotations:
              summary: "bad has not been ready for five minutes."

  - interval: 1m
    input_series:
      - {series: 'skaidb_node_members_alive{job="skaidb-storage",instance="bad"}', values: '2x40'}
      - {series: 'skaidb_node_members_alive{job="skaidb-storage",instance="good"}', values: '3x40'}
      - {series: 'skaidb_node_members{job="skaidb-storage",instance="bad"}', values: '3x40'}
      - {series: 'skaidb_node_members{job="skaidb-storage",instance="good"}', values: '3x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbNodeUnreachable
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-storage, instance: bad}
            exp_annotations:
              summary: "Node bad cannot reach all other nodes."

  - interval: 1m
    input_series:
      - {series: 'skaidb_cluster_groups_without_quorum{job="skaidb-gateway",instance="bad"}', values: '4x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbNoQuorum
        exp_alerts:
          - exp_labels: {severity: critical, job: skaidb-gateway}
            exp_annotations:
              summary: "Some shards have no quorum and no leader; statements that need them fail."

  - interval: 1m
    input_series:
      - {series: 'skaidb_cluster_groups_without_quorum{job="skaidb-gateway",instance="good"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbNoQuorum
        exp_alerts: []

  - interval: 1m
    input_series:
      - {series: 'skaidb_node_elections_total{job="skaidb-storage",instance="bad"}', values: '0+60x40'}
      - {series: 'skaidb_node_elections_total{job="skaidb-storage",instance="good"}', values: '0 64x39'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbLeadershipUnstable
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-storage, instance: bad}
            exp_annotations:
              summary: "Node bad keeps winning elections, so leadership keeps changing."

  - interval: 1m
    input_series:
      - {series: 'skaidb_node_disk_stalled{job="skaidb-storage",instance="bad"}', values: '1x40'}
      - {series: 'skaidb_node_disk_stalled{job="skaidb-storage",instance="good"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbDiskStalled
        exp_alerts:
          - exp_labels: {severity: critical, job: skaidb-storage, instance: bad}
            exp_annotations:
              summary: "The disk of node bad does not complete its flushes."

  - interval: 1m
    input_series:
      - {series: 'skaidb_node_disk_slow{job="skaidb-storage",instance="bad"}', values: '1x40'}
      - {series: 'skaidb_node_disk_slow{job="skaidb-storage",instance="good"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbDiskSlow
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-storage, instance: bad}
            exp_annotations:
              summary: "The disk of node bad is slow."

  - interval: 1m
    input_series:
      - {series: 'skaidb_node_slow{job="skaidb-storage",instance="bad"}', values: '1x40'}
      - {series: 'skaidb_node_slow{job="skaidb-storage",instance="good"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbNodeSlow
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-storage, instance: bad}
            exp_annotations:
              summary: "Node bad is much slower than its peers."

  - interval: 1m
    input_series:
      - {series: 'skaidb_node_incoming_blocked{job="skaidb-storage",instance="bad"}', values: '1x40'}
      - {series: 'skaidb_node_incoming_blocked{job="skaidb-storage",instance="good"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbIncomingBlocked
        exp_alerts:
          - exp_labels: {severity: critical, job: skaidb-storage, instance: bad}
            exp_annotations:
              summary: "Other nodes cannot connect to node bad."

  - interval: 1m
    input_series:
      - {series: 'skaidb_node_outgoing_blocked{job="skaidb-storage",instance="bad"}', values: '1x40'}
      - {series: 'skaidb_node_outgoing_blocked{job="skaidb-storage",instance="good"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbOutgoingBlocked
        exp_alerts:
          - exp_labels: {severity: critical, job: skaidb-storage, instance: bad}
            exp_annotations:
              summary: "Node bad cannot connect to the other nodes."

  - interval: 1m
    input_series:
      - {series: 'skaidb_net_detours{job="skaidb-storage",instance="bad"}', values: '1x40'}
      - {series: 'skaidb_net_detours{job="skaidb-storage",instance="good"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbLinkBroken
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-storage, instance: bad}
            exp_annotations:
              summary: "bad reaches a node only through another node."

  - interval: 1m
    input_series:
      - {series: 'skaidb_node_clock_wrong{job="skaidb-storage",instance="bad"}', values: '1x40'}
      - {series: 'skaidb_node_clock_wrong{job="skaidb-storage",instance="good"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbClockSkew
        exp_alerts:
          - exp_labels: {severity: critical, job: skaidb-storage, instance: bad}
            exp_annotations:
              summary: "The clock of node bad has jumped, or differs from the other nodes' clocks."

  - interval: 1m
    input_series:
      - {series: 'skaidb_cluster_groups_under_replicated{job="skaidb-gateway",instance="bad"}', values: '4x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbUnderReplicated
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-gateway}
            exp_annotations:
              summary: "Some shards have a replica on an unreachable node."

  - interval: 1m
    input_series:
      - {series: 'skaidb_cluster_groups_under_replicated{job="skaidb-gateway",instance="good"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbUnderReplicated
        exp_alerts: []

  - interval: 1m
    input_series:
      - {series: 'skaidb_cluster_groups_single_replica{job="skaidb-gateway",instance="bad"}', values: '4x40'}
      - {series: 'skaidb_cluster_nodes{job="skaidb-gateway",instance="bad"}', values: '3x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbSingleReplica
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-gateway}
            exp_annotations:
              summary: "The cluster has several nodes, but some shards have only one replica."

  - interval: 1m
    input_series:
      - {series: 'skaidb_cluster_groups_single_replica{job="skaidb-gateway",instance="good"}', values: '4x40'}
      - {series: 'skaidb_cluster_nodes{job="skaidb-gateway",instance="good"}', values: '1x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbSingleReplica
        exp_alerts: []

  - interval: 1m
    input_series:
      - {series: 'skaidb_node_group_age_seconds{job="skaidb-storage",instance="bad"}', values: '11x40'}
      - {series: 'skaidb_node_group_age_seconds{job="skaidb-storage",instance="good"}', values: '1x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbReplicationLag
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-storage, instance: bad}
            exp_annotations:
              summary: "A follower of node bad has been behind for more than ten seconds."

  - interval: 1m
    input_series:
      - {series: 'skaidb_node_groups_incomplete{job="skaidb-storage",instance="bad"}', values: '2x40'}
      - {series: 'skaidb_node_groups_incomplete{job="skaidb-storage",instance="good"}', values: '2x10 0x29'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbReplicasIncomplete
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-storage, instance: bad}
            exp_annotations:
              summary: "Node bad has been resynchronizing replicas for 30 minutes."

  - interval: 1m
    input_series:
      - {series: 'skaidb_node_scrub_differences_total{job="skaidb-storage",instance="bad"}', values: '0x10 1x29'}
      - {series: 'skaidb_node_scrub_differences_total{job="skaidb-storage",instance="good"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbReplicaDiverged
        exp_alerts:
          - exp_labels: {severity: critical, job: skaidb-storage, instance: bad}
            exp_annotations:
              summary: "Node bad found a replica that differed from the others."

  - interval: 1m
    input_series:
      - {series: 'skaidb_node_last_rebuild_timestamp_seconds{job="skaidb-storage",instance="bad"}', values: '0x10 600x29'}
      - {series: 'skaidb_node_last_rebuild_timestamp_seconds{job="skaidb-storage",instance="good"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbNodeRebuilt
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-storage, instance: bad}
            exp_annotations:
              summary: "Node bad found a damaged file within the last day, and began to rebuild itself."

  - interval: 1m
    input_series:
      - {series: 'skaidb_node_damaged{job="skaidb-storage",instance="bad"}', values: '1x40'}
      - {series: 'skaidb_node_damaged{job="skaidb-storage",instance="good"}', values: '0x30 1x9'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbDamagedFiles
        exp_alerts:
          - exp_labels: {severity: critical, job: skaidb-storage, instance: bad}
            exp_annotations:
              summary: "Node bad has had damaged files for 30 minutes."

  - interval: 1m
    input_series:
      - {series: 'skaidb_crashes_caught_total{job="skaidb-storage",instance="bad"}', values: '0x10 1x29'}
      - {series: 'skaidb_crashes_caught_total{job="skaidb-storage",instance="good"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbCrashCaught
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-storage, instance: bad}
            exp_annotations:
              summary: "A built-in function crashed inside process bad, which continues."

  - interval: 1m
    input_series:
      - {series: 'skaidb_node_request_crash_timestamp_seconds{job="skaidb-storage",instance="bad",database="d",schema="s",name="t"}', values: '_x60 3600x70'}
      - {series: 'skaidb_node_request_crash_timestamp_seconds{job="skaidb-storage",instance="good"}', values: '0x130'}
    alert_rule_test:
      - eval_time: 125m
        alertname: SkaidbRequestCrashed
      - eval_time: 65m
        alertname: SkaidbRequestCrashed
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-storage, instance: bad, database: d, schema: s, name: t}
            exp_annotations:
              summary: "An expression of a statement on table d.s.t crashed on node bad."

  - interval: 1m
    input_series:
      - {series: 'skaidb_node_index_fault_timestamp_seconds{job="skaidb-storage",instance="bad",database="d",schema="s",name="i"}', values: '_x60 3600x70'}
      - {series: 'skaidb_node_index_fault_timestamp_seconds{job="skaidb-storage",instance="good"}', values: '0x130'}
    alert_rule_test:
      - eval_time: 125m
        alertname: SkaidbIndexFault
      - eval_time: 65m
        alertname: SkaidbIndexFault
        exp_alerts:
          - exp_labels: {severity: critical, job: skaidb-storage, instance: bad, database: d, schema: s, name: i}
            exp_annotations:
              summary: "Index d.s.i failed on node bad, because its expression crashed or exceeded a limit."

  - interval: 1m
    input_series:
      - {series: 'skaidb_cluster_groups_moving{job="skaidb-gateway",instance="bad"}', values: '5x40'}
      - {series: 'skaidb_node_resync_bytes_total{job="skaidb-gateway",instance="bad"}', values: '9x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbTransitionStuck
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-gateway}
            exp_annotations:
              summary: "Replicas are being relocated, but the relocation makes no progress."

  - interval: 1m
    input_series:
      - {series: 'skaidb_cluster_groups_moving{job="skaidb-gateway",instance="good"}', values: '5x40'}
      - {series: 'skaidb_node_resync_bytes_total{job="skaidb-gateway",instance="good"}', values: '0+999x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbTransitionStuck
        exp_alerts: []

  - interval: 1m
    input_series:
      - {series: 'skaidb_node_mirrored_seconds{job="skaidb-storage",instance="bad"}', values: '60x40'}
      - {series: 'skaidb_node_mirrored_seconds{job="skaidb-storage",instance="good"}', values: '0+60x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbWitnessBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-storage, instance: bad}
            exp_annotations:
              summary: "Witness bad is more than five minutes behind the cluster."

  - interval: 1m
    input_series:
      - {series: 'skaidb_gateway_archive_complete_timestamp_seconds{job="skaidb-gateway",instance="bad"}', values: '60x40'}
      - {series: 'skaidb_gateway_archive_complete_timestamp_seconds{job="skaidb-gateway",instance="good"}', values: '0+60x40'}
      - {series: 'skaidb_gateway_archive_complete_timestamp_seconds{job="skaidb-gateway",instance="none"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbArchiveBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-gateway, instance: bad}
            exp_annotations:
              summary: "The archive of bad lacks more than the last ten minutes of commits."

  - interval: 1m
    input_series:
      - {series: 'skaidb_gateway_standby_replay_timestamp_seconds{job="stuck",instance="a"}', values: '60x20'}
      - {series: 'skaidb_gateway_standby_replay_timestamp_seconds{job="good",instance="a"}', values: '0+60x20'}
      - {series: 'skaidb_gateway_standby_replay_timestamp_seconds{job="primary",instance="a"}', values: '0x20'}
      - {series: 'skaidb_gateway_standby_lag_seconds{job="primary",instance="a"}', values: '0+60x20'}
      - {series: 'skaidb_gateway_standby_lag_seconds{job="good",instance="a"}', values: '0x20'}
      - {series: 'skaidb_gateway_cluster_displaced{job="old",instance="a"}', values: '1x20'}
      - {series: 'skaidb_gateway_cluster_displaced{job="good",instance="a"}', values: '0x20'}
    alert_rule_test:
      - eval_time: 20m
        alertname: SkaidbStandbyBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: stuck}
            exp_annotations:
              summary: "A standby lacks more than the last five minutes of commits."
          - exp_labels: {severity: warning, job: primary}
            exp_annotations:
              summary: "A standby lacks more than the last five minutes of commits."
      - eval_time: 20m
        alertname: SkaidbClusterDisplaced
        exp_alerts:
          - exp_labels: {severity: critical, job: old}
            exp_annotations:
              summary: "The cluster is read-only, because another one has been promoted."

  - interval: 1m
    input_series:
      - {series: 'skaidb_gateway_backup_due_timestamp_seconds{job="skaidb-gateway",instance="bad"}', values: '600x420'}
      - {series: 'skaidb_gateway_backup_due_timestamp_seconds{job="skaidb-gateway",instance="never"}', values: '1x420'}
      - {series: 'skaidb_gateway_backup_due_timestamp_seconds{job="skaidb-gateway",instance="running"}', values: '20000x420'}
      - {series: 'skaidb_gateway_backup_due_timestamp_seconds{job="skaidb-gateway",instance="good"}', values: '86400x420'}
      - {series: 'skaidb_gateway_backup_due_timestamp_seconds{job="skaidb-gateway",instance="none"}', values: '0x420'}
    alert_rule_test:
      - eval_time: 7h
        alertname: SkaidbBackupOverdue
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-gateway, instance: bad}
            exp_annotations:
              summary: "A scheduled backup of bad is overdue."
          - exp_labels: {severity: warning, job: skaidb-gateway, instance: never}
            exp_annotations:
              summary: "A scheduled backup of never is overdue."

  - interval: 1m
    input_series:
      - {series: 'skaidb_gateway_failed_indexes{job="skaidb-gateway",instance="bad"}', values: '1x120 0x10'}
    alert_rule_test:
      - eval_time: 125m
        alertname: SkaidbIndexFailed
      - eval_time: 120m
        alertname: SkaidbIndexFailed
        exp_alerts:
          - exp_labels: {severity: critical, job: skaidb-gateway}
            exp_annotations:
              summary: "Indexes have failed on some nodes, and queries cannot use them there."

  - interval: 1m
    input_series:
      - {series: 'skaidb_gateway_outdated_indexes{job="skaidb-gateway",instance="bad"}', values: '1x40'}
      - {series: 'skaidb_gateway_outdated_indexes{job="skaidb-gateway",instance="good"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbIndexOutdated
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-gateway, instance: bad}
            exp_annotations:
              summary: "Indexes were built with other library versions than bad has."

  - interval: 1m
    input_series:
      - {series: 'skaidb_engine_disk_free_bytes{job="skaidb-storage",instance="bad"}', values: '140x40'}
      - {series: 'skaidb_engine_disk_free_bytes{job="skaidb-storage",instance="good"}', values: '160x40'}
      - {series: 'skaidb_engine_disk_reserve_bytes{job="skaidb-storage",instance="bad"}', values: '50x40'}
      - {series: 'skaidb_engine_disk_reserve_bytes{job="skaidb-storage",instance="good"}', values: '50x40'}
      - {series: 'skaidb_engine_disk_size_bytes{job="skaidb-storage",instance="bad"}', values: '1000x40'}
      - {series: 'skaidb_engine_disk_size_bytes{job="skaidb-storage",instance="good"}', values: '1000x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbDiskNearlyFull
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-storage, instance: bad}
            exp_annotations:
              summary: "Node bad can use less than another tenth of its disk before it refuses writes."

  - interval: 1m
    input_series:
      - {series: 'skaidb_engine_disk_full{job="skaidb-storage",instance="bad"}', values: '1x40'}
      - {series: 'skaidb_engine_disk_full{job="skaidb-storage",instance="good"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbDiskFull
        exp_alerts:
          - exp_labels: {severity: critical, job: skaidb-storage, instance: bad}
            exp_annotations:
              summary: "Node bad refuses writes because its disk is full."

  - interval: 1m
    input_series:
      - {series: 'skaidb_tls_certificate_expiry_timestamp_seconds{job="skaidb-gateway",instance="bad"}', values: '864000x40'}
      - {series: 'skaidb_tls_certificate_expiry_timestamp_seconds{job="skaidb-gateway",instance="good"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbCertificateExpiresSoon
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-gateway, instance: bad}
            exp_annotations:
              summary: "The TLS certificate of bad expires within three weeks."

  - interval: 1m
    input_series:
      - {series: 'skaidb_tls_certificate_expiry_timestamp_seconds{job="skaidb-gateway",instance="bad"}', values: '86400x40'}
      - {series: 'skaidb_tls_certificate_expiry_timestamp_seconds{job="skaidb-gateway",instance="good"}', values: '864000x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbCertificateExpiring
        exp_alerts:
          - exp_labels: {severity: critical, job: skaidb-gateway, instance: bad}
            exp_annotations:
              summary: "The TLS certificate of bad has expired or expires within three days."

  - interval: 1m
    input_series:
      - {series: 'skaidb_tls_ca_expiry_timestamp_seconds{job="skaidb-gateway",instance="bad"}', values: '864000x40'}
      - {series: 'skaidb_tls_ca_expiry_timestamp_seconds{job="skaidb-gateway",instance="good"}', values: '8640000x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbCAExpiresSoon
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-gateway, instance: bad}
            exp_annotations:
              summary: "A CA certificate that bad trusts expires within 60 days."

  - interval: 1m
    input_series:
      - {series: 'skaidb_reload_failures_total{job="skaidb-gateway",instance="bad"}', values: '0x10 1x29'}
      - {series: 'skaidb_reload_failures_total{job="skaidb-gateway",instance="good"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbReloadFailed
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-gateway, instance: bad}
            exp_annotations:
              summary: "bad could not reload its certificates or authentication rules."

  - interval: 1m
    input_series:
      - {series: 'skaidb_gateway_sessions{job="skaidb-gateway",instance="bad"}', values: '81x40'}
      - {series: 'skaidb_gateway_sessions{job="skaidb-gateway",instance="good"}', values: '80x40'}
      - {series: 'skaidb_gateway_sessions_max{job="skaidb-gateway",instance="bad"}', values: '100x40'}
      - {series: 'skaidb_gateway_sessions_max{job="skaidb-gateway",instance="good"}', values: '100x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbConnectionsNearLimit
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-gateway, instance: bad}
            exp_annotations:
              summary: "Gateway bad uses more than 80% of connections_max."

  - interval: 1m
    input_series:
      - {series: 'skaidb_gateway_errors_total{job="skaidb-gateway",instance="bad",class="57"}', values: '0+600x40'}
      - {series: 'skaidb_gateway_errors_total{job="skaidb-gateway",instance="good",class="57"}', values: '0+60x40'}
      - {series: 'skaidb_gateway_errors_total{job="skaidb-gateway",instance="bad",class="23"}', values: '0x40'}
      - {series: 'skaidb_gateway_errors_total{job="skaidb-gateway",instance="good",class="23"}', values: '0+3000x40'}
      - {series: 'skaidb_gateway_statement_duration_seconds_count{job="skaidb-gateway",instance="bad",kind="select"}', values: '0+6000x40'}
      - {series: 'skaidb_gateway_statement_duration_seconds_count{job="skaidb-gateway",instance="good",kind="select"}', values: '0+6000x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbErrorRateHigh
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-gateway, instance: bad}
            exp_annotations:
              summary: "More than 5% of the statements on gateway bad fail with server errors or conflicts."

  - interval: 1m
    input_series:
      - {series: 'skaidb_gateway_outcomes_unknown_total{job="skaidb-gateway",instance="bad"}', values: '0x30 1x9'}
      - {series: 'skaidb_gateway_outcomes_unknown_total{job="skaidb-gateway",instance="good"}', values: '0x5 1x34'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbOutcomesUnknown
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-gateway, instance: bad}
            exp_annotations:
              summary: "Gateway bad could not tell clients whether their writes were applied (40003)."

  - interval: 1m
    input_series:
      - {series: 'skaidb_gateway_statement_duration_seconds_bucket{job="skaidb-gateway",instance="bad",kind="select",le="0.524288"}', values: '0+90x40'}
      - {series: 'skaidb_gateway_statement_duration_seconds_bucket{job="skaidb-gateway",instance="good",kind="select",le="0.524288"}', values: '0+100x40'}
      - {series: 'skaidb_gateway_statement_duration_seconds_bucket{job="skaidb-gateway",instance="bad",kind="select",le="4.194304"}', values: '0+100x40'}
      - {series: 'skaidb_gateway_statement_duration_seconds_bucket{job="skaidb-gateway",instance="good",kind="select",le="4.194304"}', values: '0+100x40'}
      - {series: 'skaidb_gateway_statement_duration_seconds_bucket{job="skaidb-gateway",instance="bad",kind="select",le="+Inf"}', values: '0+100x40'}
      - {series: 'skaidb_gateway_statement_duration_seconds_bucket{job="skaidb-gateway",instance="good",kind="select",le="+Inf"}', values: '0+100x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbLatencyHigh
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-gateway, instance: bad}
            exp_annotations:
              summary: "More than 1% of the queries and commits on gateway bad take over a second."

  - interval: 1m
    input_series:
      - {series: 'skaidb_node_object_ids_left{job="skaidb-storage",instance="bad"}', values: '9000000x40'}
      - {series: 'skaidb_node_object_ids_left{job="skaidb-storage",instance="good"}', values: '60000000x40'}
      - {series: 'skaidb_node_object_ids_left{job="skaidb-gateway",instance="good"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbObjectIdsLow
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-storage, instance: bad}
            exp_annotations:
              summary: "Node bad sees fewer than ten million object ids left."

  - interval: 1m
    input_series:
      - {series: 'skaidb_node_prepared_oldest_seconds{job="skaidb-storage",instance="bad"}', values: '61x40'}
      - {series: 'skaidb_node_prepared_oldest_seconds{job="skaidb-storage",instance="good"}', values: '2x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbTransactionInDoubt
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-storage, instance: bad}
            exp_annotations:
              summary: "A two-phase commit on node bad has been undecided for over a minute and blocks its rows."

  - interval: 1m
    input_series:
      - {series: 'skaidb_gateway_authentication_failures_total{job="skaidb-gateway",instance="bad"}', values: '0+60x40'}
      - {series: 'skaidb_gateway_authentication_failures_total{job="skaidb-gateway",instance="good"}', values: '0+1x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbLoginFailures
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-gateway, instance: bad}
            exp_annotations:
              summary: "More than 30 logins a minute fail on gateway bad."

  - interval: 1m
    input_series:
      - {series: 'skaidb_cluster_tables_degraded{job="bad"}', values: '1x40'}
      - {series: 'skaidb_cluster_tables_degraded{job="good"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbTableDegraded
        exp_alerts:
          - exp_labels: {severity: warning, job: bad}
            exp_annotations:
              summary: "Some tables survive fewer failures than their placement intends."

  - interval: 1m
    input_series:
      - {series: 'skaidb_cluster_tables_surviving_node{job="bad"}', values: '1x40'}
      - {series: 'skaidb_cluster_tables_surviving_nothing{job="bad"}', values: '0x40'}
      - {series: 'skaidb_cluster_zones{job="bad"}', values: '3x40'}
      - {series: 'skaidb_cluster_tables_surviving_node{job="good"}', values: '1x40'}
      - {series: 'skaidb_cluster_tables_surviving_nothing{job="good"}', values: '0x40'}
      - {series: 'skaidb_cluster_zones{job="good"}', values: '2x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbTableNeedsZone
        exp_alerts:
          - exp_labels: {severity: warning, job: bad}
            exp_annotations:
              summary: "The cluster has three or more zones, but some tables would not survive the loss of one."

  - interval: 1m
    input_series:
      - {series: 'skaidb_cluster_repair_replicas_blocked{job="bad"}', values: '1x40'}
      - {series: 'skaidb_cluster_repair_replicas_blocked{job="good"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 40m
        alertname: SkaidbRepairBlocked
        exp_alerts:
          - exp_labels: {severity: warning, job: bad}
            exp_annotations:
              summary: "Some replicas of a dead node cannot be rebuilt."

  - interval: 1m
    input_series:
      - {series: 'skaidb_cluster_maintenance{job="bad"}', values: '1x730'}
      - {series: 'skaidb_cluster_maintenance{job="good"}', values: '0x730'}
    alert_rule_test:
      - eval_time: 730m
        alertname: SkaidbMaintenanceLeftOn
        exp_alerts:
          - exp_labels: {severity: warning, job: bad}
            exp_annotations:
              summary: "Self-repair has been suspended for twelve hours."

  - interval: 1m
    input_series:
      - {series: 'skaidb_gateway_subscription_lag_seconds{job="skaidb-gateway",instance="one"}', values: '300x10 301x20'}
      - {series: 'skaidb_gateway_subscription_lag_seconds{job="skaidb-gateway",instance="two"}', values: '300x10 301x20'}
    alert_rule_test:
      - eval_time: 10m
        alertname: SkaidbSubscriptionLag
        exp_alerts: []
      - eval_time: 30m
        alertname: SkaidbSubscriptionLag
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-gateway}
            exp_annotations:
              summary: "A subscription is more than five minutes behind its publisher."

  - interval: 1m
    input_series:
      - {series: 'skaidb_gateway_subscriptions_failing{job="skaidb-gateway",instance="one"}', values: '0x10 1x20'}
      - {series: 'skaidb_gateway_subscriptions_failing{job="skaidb-gateway",instance="two"}', values: '0x10 1x20'}
    alert_rule_test:
      - eval_time: 10m
        alertname: SkaidbSubscriptionFailing
        exp_alerts: []
      - eval_time: 30m
        alertname: SkaidbSubscriptionFailing
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-gateway}
            exp_annotations:
              summary: "An error has stopped a subscription."

  - interval: 1m
    input_series:
      - {series: 'skaidb_gateway_replication_slot_lag_seconds{job="skaidb-gateway",instance="one"}', values: '900x10 901x20'}
      - {series: 'skaidb_gateway_replication_slot_lag_seconds{job="skaidb-gateway",instance="two"}', values: '900x10 901x20'}
    alert_rule_test:
      - eval_time: 10m
        alertname: SkaidbSlotLag
        exp_alerts: []
      - eval_time: 30m
        alertname: SkaidbSlotLag
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-gateway}
            exp_annotations:
              summary: "The consumer of a replication slot is more than 15 minutes behind."

  - interval: 1m
    input_series:
      - {series: 'skaidb_gateway_replication_slots_lost{job="skaidb-gateway",instance="one"}', values: '0x10 1x20'}
      - {series: 'skaidb_gateway_replication_slots_lost{job="skaidb-gateway",instance="two"}', values: '0x10 1x20'}
    alert_rule_test:
      - eval_time: 10m
        alertname: SkaidbSlotLost
        exp_alerts: []
      - eval_time: 30m
        alertname: SkaidbSlotLost
        exp_alerts:
          - exp_labels: {severity: warning, job: skaidb-gateway}
            exp_annotations:
              summary: "A replication slot has been invalidated."
