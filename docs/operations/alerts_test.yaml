# promtool test rules alerts_test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a node is down, and its partitions with it
    interval: 1m
    input_series:
      - {series: 'up{job="quorate", instance="a"}', values: 1x20}
      - {series: 'up{job="quorate", instance="b"}', values: 1 0x20}
      - {series: 'quorate_replica_offline_partitions{instance="a"}', values: 0 3x20}
      - {series: 'quorate_replica_under_min_isr_partitions{instance="a"}', values: 0 2x20}
      - {series: 'quorate_replica_under_replicated_partitions{instance="a"}', values: 0 5x20}
    alert_rule_test:
      - {alertname: QuorateNodeDown, eval_time: 2m, exp_alerts: []}
      - alertname: QuorateNodeDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warn, job: quorate, instance: b}
            exp_annotations:
              summary: b does not answer
              action: See the node's log and `quorate cluster health`. Losing a second node may stop the cluster.
      - alertname: QuorateOfflinePartitions
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: page, instance: a}
            exp_annotations:
              summary: 3 partitions on a have no leader
              action: Start the nodes that are down; `quorate cluster health` names the partitions and their replicas.
      - alertname: QuorateUnderMinISR
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: page, instance: a}
            exp_annotations:
              summary: 2 partitions led by a refuse acks=all
              action: Start the nodes that are down, or find out why they are slow.
      - {alertname: QuorateUnderReplicated, eval_time: 15m, exp_alerts: []} # as in a restart
      - alertname: QuorateUnderReplicated
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warn, instance: a}
            exp_annotations:
              summary: 5 partitions led by a have out-of-sync replicas
              action: A node is down, or its disk or network cannot keep up.
  - name: a slow disk, a log without a reader, a consensus plugin that crashes
    interval: 1m
    input_series:
      - {series: 'quorate_wal_sync_seconds_bucket{instance="a", le="0.5"}', values: 0x30}
      - {series: 'quorate_wal_sync_seconds_bucket{instance="a", le="1"}', values: 0+60x30}
      - {series: 'quorate_wal_sync_seconds_bucket{instance="a", le="+Inf"}', values: 0+60x30}
      - {series: 'quorate_wal_sync_seconds_bucket{instance="b", le="0.5"}', values: 0+60x30}
      - {series: 'quorate_wal_sync_seconds_bucket{instance="b", le="+Inf"}', values: 0+60x30}
      - {series: 'quorate_stderr_dropped_lines_total{instance="a"}', values: 0 0 7x28}
      - {series: 'quorate_consensus_plugin_up{instance="a", backend="etcd-raft"}', values: 1x30}
      - {series: 'quorate_consensus_plugin_crash_loop{instance="a", backend="etcd-raft"}', values: 0x5 1x24}
    promql_expr_test:
      - expr: count by (instance, alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: count by (instance, alertname) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{instance="a", alertname="QuorateLogLost"}', value: 1}]
      - expr: count by (instance, alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{instance="a", alertname="QuorateConsensusDown"}', value: 1}
          - {labels: '{instance="a", alertname="QuorateSlowDisk"}', value: 1}
  - name: an upgrade that was left half done
    interval: 1m
    input_series:
      - {series: 'quorate_build_info{instance="a", version="v1"}', values: 1x1600}
      - {series: 'quorate_build_info{instance="b", version="v2"}', values: 1x1600}
      - {series: 'quorate_log_cleaner_uncleanable_partitions{instance="a"}', values: 0x1600}
      - {series: 'process_open_fds{job="quorate", instance="a"}', values: 900x1600}
      - {series: 'process_max_fds{job="quorate", instance="a"}', values: 1000x1600}
    promql_expr_test:
      - expr: count by (instance, alertname) (ALERTS{alertstate="firing"})
        eval_time: 25h
        exp_samples:
          - {labels: '{alertname="QuorateMixedVersions"}', value: 1}
          - {labels: '{instance="a", alertname="QuorateFileDescriptors"}', value: 1}
  - name: switches of the consensus backend, in four clusters
    interval: 1m
    input_series:
      - {series: 'quorate_switch_step{job="fine", instance="a"}', values: 0 3 0x400}
      - {series: 'quorate_switch_wishes{job="fine", instance="a"}', values: 1 3 0x400}
      - {series: 'quorate_switch_step{job="stuck", instance="a"}', values: 6x400}
      - {series: 'quorate_switch_step{job="stuck", instance="b"}', values: 6x400}
      - {series: 'quorate_switch_failed_attempts{job="failing", instance="a"}', values: 0+1x30 30x370}
      - {series: 'quorate_switch_wishes{job="failing", instance="a"}', values: 3x30 0x370} # then changed back
      - {series: 'quorate_switch_failed_attempts{job="blocked", instance="a"}', values: 4x400} # long ago
      - {series: 'quorate_switch_wishes{job="blocked", instance="a"}', values: 2x400}
    promql_expr_test:
      - expr: count by (job, alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: count by (job, alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{job="stuck", alertname="QuorateSwitchStuck"}', value: 1}
          - {labels: '{job="failing", alertname="QuorateSwitchFailing"}', value: 1}
      - expr: count by (job, alertname) (ALERTS{alertstate="firing"})
        eval_time: 370m
        exp_samples:
          - {labels: '{job="stuck", alertname="QuorateSwitchStuck"}', value: 1}
          - {labels: '{job="blocked", alertname="QuorateSwitchBlocked"}', value: 1}
  - name: a node that is cut off from the metadata log, no leader at all, and a leader that commits nothing
    interval: 1m
    input_series:
      - {series: 'quorate_failing_logs{job="cut", instance="a", log="metadata", reason="no_leader"}', values: 1x5}
      - {series: 'quorate_failing_logs{job="cut", instance="b", log="metadata", reason="no_leader"}', values: 0x5}
      - {series: 'quorate_failing_logs{job="unled", instance="a", log="metadata", reason="no_leader"}', values: 1x5}
      - {series: 'quorate_failing_logs{job="unled", instance="b", log="metadata", reason="no_leader"}', values: 1x5}
      - {series: 'quorate_failing_logs{job="stalled", instance="a", log="metadata", reason="no_commits"}', values: 1x5}
      - {series: 'quorate_failing_logs{job="stalled", instance="b", log="metadata", reason="no_commits"}', values: 0x5}
    promql_expr_test:
      - expr: count by (job, alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{job="unled", alertname="QuorateMetadataNotCommitting"}', value: 1}
          - {labels: '{job="stalled", alertname="QuorateMetadataNotCommitting"}', value: 1}
  - name: a loglet fails if all its members know no leader, or one sees no commits
    interval: 1m
    input_series:
      - {series: 'quorate_loglet_failing{job="cut", instance="a", loglet="1", reason="no_leader"}', values: 1x5}
      - {series: 'quorate_loglet_failing{job="cut", instance="b", loglet="1", reason="no_leader"}', values: 0x5}
      - {series: 'quorate_loglet_failing{job="cut", instance="c", loglet="1", reason="no_leader"}', values: 0x5}
      - {series: 'quorate_loglet_failing{job="crossed", instance="a", loglet="1", reason="no_leader"}', values: 1x5}
      - {series: 'quorate_loglet_failing{job="crossed", instance="b", loglet="1", reason="no_leader"}', values: 0x5}
      - {series: 'quorate_loglet_failing{job="crossed", instance="a", loglet="2", reason="no_leader"}', values: 0x5}
      - {series: 'quorate_loglet_failing{job="crossed", instance="b", loglet="2", reason="no_leader"}', values: 1x5}
      - {series: 'quorate_loglet_failing{job="ended", instance="a", loglet="1", reason="no_leader"}', values: 1x5}
      - {series: 'quorate_loglet_failing{job="survivor", instance="a", loglet="1", reason="no_leader"}', values: 1x5}
      - {series: 'quorate_loglet_failing{job="survivor", instance="d", loglet="2", reason="no_leader"}', values: 0x5}
      - {series: 'quorate_loglet_failing{job="stalled", instance="a", loglet="1", reason="no_commits"}', values: 1x5}
      - {series: 'quorate_loglet_failing{job="stalled", instance="b", loglet="1", reason="no_commits"}', values: 0x5}
      - {series: 'quorate_cluster_lost{job="ended", instance="a"}', values: 1x5}
      - {series: 'quorate_cluster_lost{job="survivor", instance="a"}', values: 0x5}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="QuorateLogletNotCommitting", alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{job="survivor"}', value: 1}
          - {labels: '{job="stalled"}', value: 1}
  - name: consensus topics
    interval: 1m
    input_series:
      - {series: 'quorate_loglet_failing{instance="a", loglet="1", reason="no_leader"}', values: 0 1 0 1 0x40}
      - {series: 'quorate_loglet_failing{instance="a", loglet="1", reason="no_commits"}', values: 0 0 0 0 1x40}
      - {series: 'quorate_loglet_failing{instance="a", loglet="2", reason="no_leader"}', values: 0 0 0 1x40}
      - {series: 'quorate_replication_backend_failing{instance="a", backend="raft"}', values: 1 0 1 0 1 0 1 0x40}
      - {series: 'quorate_replication_backend_failing{instance="b", backend="raft"}', values: 1 0x40}
      - {series: 'quorate_replication_fallback_partitions{job="quorate", instance="a", backend="raft", reason="out_of_sync"}', values: 4x40}
      - {series: 'quorate_replication_fallback_partitions{job="quorate", instance="b", backend="raft", reason="unsuitable"}', values: 9x40}
    alert_rule_test:
      - {alertname: QuorateLogletNotCommitting, eval_time: 2m, exp_alerts: []} # an election
      - alertname: QuorateLogletNotCommitting
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations:
              summary: 2 loglets commit nothing
              action: Their partitions take no records. `quorate cluster health` names the nodes or the store.
      - alertname: QuorateTopicsBackendDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warn, instance: a, backend: raft}
            exp_annotations:
              summary: raft does not run for the topics on a
              action: See `quorate cluster health` and the node's log.
      - {alertname: QuorateReplicationFallback, eval_time: 29m, exp_alerts: []}
      - alertname: QuorateReplicationFallback
        eval_time: 31m
        exp_alerts:
          - exp_labels: {severity: warn, job: quorate, backend: raft}
            exp_annotations:
              summary: 4 partitions use in-sync replicas instead of raft
              action: "`quorate cluster health` says why."
  - name: a disk fills up
    interval: 1m
    input_series:
      - {series: 'quorate_disk_size_bytes{instance="a", dir="data"}', values: 100x30}
      - {series: 'quorate_disk_free_bytes{instance="a", dir="data"}', values: 50 10x14 4x15}
      - {series: 'quorate_disk_size_bytes{instance="a", dir="wal"}', values: 100x30}
      - {series: 'quorate_disk_free_bytes{instance="a", dir="wal"}', values: 90x30}
      - {series: 'quorate_topic_size_bytes{instance="a", topic="orders"}', values: 20x30}
      - {series: 'quorate_topic_size_bytes{instance="a", topic="logs"}', values: 60x30}
    alert_rule_test:
      - {alertname: QuorateDiskSpaceLow, eval_time: 1m, exp_alerts: []}
      - alertname: QuorateDiskSpaceLow
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warn, instance: a}
            exp_annotations:
              summary: a disk of a has only 10% free
              action: Lower the retention of the largest topics, move partitions away, or enlarge the disk.
              largest_topics: logs (60B), orders (20B)
      - {alertname: QuorateDiskFull, eval_time: 15m, exp_alerts: []}
      - alertname: QuorateDiskFull
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: page, instance: a}
            exp_annotations:
              summary: a disk of a has only 4% free
              action: Free some space now. The node refuses records while its disk is full.
              largest_topics: logs (60B), orders (20B)
  - name: a small disk reaches its floor
    interval: 1m
    input_series:
      - {series: 'quorate_disk_size_bytes{instance="a", dir="data"}', values: 100x5}
      - {series: 'quorate_disk_free_bytes{instance="a", dir="data"}', values: 40x2 20x2}
      - {series: 'quorate_disk_min_free_bytes{instance="a"}', values: 25x5}
      - {series: 'quorate_disk_full{instance="a"}', values: 0x2 1x2}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname=~"QuorateDisk.*", alertstate="firing"})', eval_time: 2m, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname=~"QuorateDisk.*", alertstate="firing"})', eval_time: 5m, exp_samples: [{value: 2}]}
  - name: set-aside records stay until they are removed
    interval: 1m
    input_series:
      - {series: 'quorate_aside_entries{instance="a"}', values: 0 2 2 0}
    alert_rule_test:
      - alertname: QuorateRecordsAside
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warn, instance: a}
            exp_annotations:
              summary: a has set records aside, which may be their only copy
              action: "`quorate aside list` says why. Produce again what is missing, then remove the entries."
      - {alertname: QuorateRecordsAside, eval_time: 3m, exp_alerts: []}
  - name: dead letters wait
    interval: 1m
    input_series:
      - {series: 'quorate_share_blocked_dead_letters{consumergroup="workers", cause="missing"}', values: 0 3x30}
    alert_rule_test:
      - {alertname: QuorateDeadLettersBlocked, eval_time: 3m, exp_alerts: []}
      - alertname: QuorateDeadLettersBlocked
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warn, consumergroup: workers, cause: missing}
            exp_annotations:
              summary: "share group workers cannot write its dead letters: missing"
              action: "`quorate cluster health` gives the remedy. The group stops at its limit of locks."
  - name: mirrors do not follow, except for one that is catching up
    interval: 1m
    input_series:
      - {series: 'quorate_mirror_partitions{source="old", state="stopped"}', values: 0 1x30}
      - {series: 'quorate_mirror_partitions{source="old", state="waiting"}', values: 0 1x30}
      - {series: 'quorate_mirror_problems{source="old"}', values: 0 1x30}
      - {series: 'quorate_mirror_lag_offsets{source="old"}', values: 200000+1000x30}
      - {series: 'quorate_mirror_partitions{source="new", state="following"}', values: 1x30}
      - {series: 'quorate_mirror_lag_offsets{source="new"}', values: 900000-1000x30}
    alert_rule_test:
      - {alertname: QuorateMirrorWaiting, eval_time: 3m, exp_alerts: []}
      - alertname: QuorateMirrorStopped
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warn, source: old, state: stopped}
            exp_annotations:
              summary: partitions of mirror old have stopped
              action: "`quorate mirror status` gives the reason and the remedy."
      - alertname: QuorateMirrorWaiting
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warn, source: old, state: waiting}
            exp_annotations:
              summary: partitions of mirror old are not being copied
              action: "`quorate mirror status` says why. Act before the source deletes the records."
      - alertname: QuorateMirrorProblems
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warn, source: old}
            exp_annotations:
              summary: mirror old cannot copy some topics, settings, offsets or ACLs
              action: "`quorate mirror status` lists the problems."
      - alertname: QuorateMirrorFallsBehind
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warn, source: old}
            exp_annotations:
              summary: the lag of mirror old keeps growing
              action: "Raise its throttle, or end the transaction that is open at the source."
  - name: a group falls behind, as two nodes report
    interval: 1m
    input_series:
      - {series: 'quorate_consumergroup_lag_seconds{instance="a", consumergroup="billing", topic="orders"}', values: 0+60x30}
      - {series: 'quorate_consumergroup_lag_seconds{instance="b", consumergroup="billing", topic="orders"}', values: 0+60x30}
      - {series: 'quorate_consumergroup_lag_seconds{instance="a", consumergroup="replay", topic="orders"}', values: 0x15 86400 0x14}
      - {series: 'quorate_consumergroup_lag_records{instance="a", consumergroup="billing", topic="orders"}', values: 0 200000x30}
      - {series: 'quorate_consumergroup_lag_records{instance="b", consumergroup="billing", topic="orders"}', values: 0 200000x30}
    alert_rule_test:
      - {alertname: QuorateConsumerLag, eval_time: 14m, exp_alerts: []}
      - alertname: QuorateConsumerLag
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warn, consumergroup: billing, topic: orders}
            exp_annotations:
              summary: group billing is more than 10 minutes behind on orders
              action: Check that its consumers run and keep up. If the group is no longer used, delete it.
      - {alertname: QuorateConsumerLagHigh, eval_time: 10m, exp_alerts: []}
      - alertname: QuorateConsumerLagHigh
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warn, consumergroup: billing, topic: orders}
            exp_annotations:
              summary: group billing is 200k records behind on orders
              action: Add consumers, or raise this threshold if the lag is normal for the topic's rate.
  - name: a transaction hangs on one node, and transactions come and go on another
    interval: 1m
    input_series:
      - {series: 'quorate_replica_last_stable_offset_lag_records{instance="a"}', values: 0+10x25}
      - {series: 'quorate_replica_last_stable_offset_lag_records{instance="b"}', values: 10+10x9 10+10x9 10+10x9}
    alert_rule_test:
      - {alertname: QuorateHangingTransaction, eval_time: 20m, exp_alerts: []}
      - alertname: QuorateHangingTransaction
        eval_time: 22m
        exp_alerts:
          - exp_labels: {severity: warn, instance: a}
            exp_annotations:
              summary: a transaction on a keeps records from read_committed consumers
              action: Find it with `quorate txn list --hanging`.
  - name: the scraper may not see the groups
    interval: 1m
    input_series:
      - {series: 'quorate_cluster_scrape_complete{instance="a"}', values: 1x20}
      - {series: 'quorate_cluster_hidden_groups{instance="a"}', values: 3x20}
      - {series: 'quorate_cluster_scrape_complete{instance="b"}', values: 1 0x5 1x14}
    alert_rule_test:
      - alertname: QuorateClusterMetricsIncomplete
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warn, instance: a}
            exp_annotations:
              summary: the lag of some groups is not being watched through a
              action: Start the nodes that are down, and let the scraper describe all groups and topics.
  - name: one node keeps refusing connections, and another did so once
    interval: 1m
    input_series:
      - {series: 'quorate_connections_refused_total{instance="a",reason="max_connections"}', values: 0+5x10}
      - {series: 'quorate_connections_refused_total{instance="b",reason="max_connections"}', values: 0 5x9}
    alert_rule_test:
      - alertname: QuorateConnectionsRefused
        eval_time: 9m
        exp_alerts:
          - exp_labels: {severity: warn, instance: a, reason: max_connections}
            exp_annotations:
              summary: a refuses connections because of max_connections
              action: Find the client that holds too many, or raise the limit.
  - name: a loglet is stopped
    interval: 1m
    input_series:
      - {series: 'quorate_stopped_logs{instance="a",log="metadata"}', values: 0x3}
      - {series: 'quorate_stopped_logs{instance="a",log="loglet"}', values: 0 0 1 1}
    alert_rule_test:
      - alertname: QuorateLogStopped
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: page, instance: a, log: loglet}
            exp_annotations:
              summary: a knows of a stopped loglet log, whose replicas differ
              action: Do not restart nodes. Run quorate cluster health, and follow docs/operations/repair.md.
  - name: one node repairs its damage, and another cannot
    interval: 1m
    input_series:
      - {series: 'quorate_log_damaged_ranges{instance="a",state="no-copy"}', values: 1x10}
      - {series: 'quorate_log_damaged_ranges{instance="b",state="repairing"}', values: 0 1 0x8}
      - {series: 'quorate_log_damage_found_total{instance="b"}', values: 0 1x9}
    alert_rule_test:
      - alertname: QuorateRecordsDamaged
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: page, instance: a}
            exp_annotations:
              summary: a has damaged records that it cannot repair
              action: Run quorate cluster health, which names the offsets and the remedy.
      - alertname: QuorateDamageFound
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warn, instance: b}
            exp_annotations:
              summary: b has found damage on its disk
              action: Run quorate cluster scrub, and check the disk.
  - name: clusters with the same job and the same names of pods stay apart
    interval: 1m
    input_series:
      - {series: 'quorate_build_info{namespace="a", instance="q-0", version="v1"}', values: 1x20}
      - {series: 'quorate_build_info{namespace="b", instance="q-0", version="v2"}', values: 1x20}
      - {series: 'quorate_build_info{namespace="b", service="other", instance="q-0", version="v3"}', values: 1x20}
      - {series: 'quorate_build_info{namespace="b", cluster="other", instance="q-0", version="v4"}', values: 1x20}
      - {series: 'quorate_switch_step{namespace="a", instance="q-0"}', values: 2x20}
      - {series: 'quorate_switch_wishes{namespace="a", instance="q-0"}', values: 1x20}
      - {series: 'quorate_switch_failed_attempts{namespace="b", instance="q-0"}', values: 0+1x20}
      - {series: 'quorate_replication_fallback_partitions{namespace="a", instance="q-0"}', values: 1x20}
      - {series: 'quorate_log_damaged_ranges{namespace="a", instance="q-0"}', values: 1x20}
      - {series: 'quorate_wal_sync_seconds_bucket{namespace="a", instance="q-0", le="0.5"}', values: 0x20}
      - {series: 'quorate_wal_sync_seconds_bucket{namespace="a", instance="q-0", le="1"}', values: 0+1x20}
      - {series: 'quorate_wal_sync_seconds_bucket{namespace="a", instance="q-0", le="+Inf"}', values: 0+1x20}
      - {series: 'quorate_wal_sync_seconds_bucket{namespace="b", instance="q-0", le="0.5"}', values: 0+900x20}
      - {series: 'quorate_wal_sync_seconds_bucket{namespace="b", instance="q-0", le="1"}', values: 0+900x20}
      - {series: 'quorate_wal_sync_seconds_bucket{namespace="b", instance="q-0", le="+Inf"}', values: 0+900x20}
    promql_expr_test:
      - expr: count by (namespace, alertname) (ALERTS)
        eval_time: 20m
        exp_samples:
          - {labels: '{namespace="a", alertname="QuorateSwitchStuck"}', value: 1}
          - {labels: '{namespace="a", alertname="QuorateSwitchBlocked"}', value: 1}
          - {labels: '{namespace="a", alertname="QuorateReplicationFallback"}', value: 1}
          - {labels: '{namespace="a", alertname="QuorateRecordsDamaged"}', value: 1}
          - {labels: '{namespace="a", alertname="QuorateSlowDisk"}', value: 1}
  - name: node 1 is cut off, and only it is blamed
    interval: 1m
    input_series:
      - {series: 'quorate_peer_unreachable{instance="a", peer="2", port="cluster", address="b:7001"}', values: 1x20}
      - {series: 'quorate_peer_unreachable{instance="a", peer="3", port="cluster", address="c:7001"}', values: 1x20}
      - {series: 'quorate_peer_unreachable{instance="b", peer="1", port="cluster", address="a:7001"}', values: 1x20}
      - {series: 'quorate_peer_unreachable{instance="c", peer="1", port="cluster", address="a:7001"}', values: 1x20}
      - {series: 'quorate_cluster_lost{instance="a"}', values: 1x20}
      - {series: 'quorate_cluster_lost{instance="b"}', values: 0x20}
      - {series: 'quorate_cluster_lost{instance="c"}', values: 0x20}
    alert_rule_test:
      - {alertname: QuoratePortUnreachable, eval_time: 1m, exp_alerts: []} # as in a restart
      - alertname: QuoratePortUnreachable
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warn, peer: "1", port: cluster, address: "a:7001"}
            exp_annotations:
              summary: 2 of the nodes cannot reach node 1 at a:7001, its cluster port
              action: If the node runs, check the firewalls on the way. `quorate cluster health` names the cause.
      - alertname: QuorateNodeCutOff
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: warn, instance: a}
            exp_annotations:
              summary: a has lost the cluster, and sends its clients to the other nodes
              action: Check its network. `quorate cluster health` names the link or the port.
  - name: a disk hangs
    interval: 1m
    input_series:
      - {series: 'quorate_job_stalled_seconds{instance="a", task="commit log"}', values: 0+60x20}
      - {series: 'quorate_job_stalled_seconds{instance="b", task="commit log"}', values: 0x20}
      - {series: 'quorate_broker_sidelined{instance="a"}', values: 0 1x20}
    alert_rule_test:
      - alertname: QuorateNodeStalled
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warn, instance: a, task: commit log}
            exp_annotations:
              summary: the commit log on a has been stalled for 2m 0s
              action: Check its disk first. `quorate cluster health` names the directory.
      - alertname: QuorateNodeSidelined
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warn, instance: a}
            exp_annotations:
              summary: a is half broken, or keeps relapsing, and has given up its partitions
              action: "`quorate cluster health` says why. Losing a second node may stop the cluster."
  - name: the object store fails, on one node only briefly
    interval: 1m
    input_series:
      - {series: 'quorate_object_store_failing{instance="a"}', values: 0 1x20}
      - {series: 'quorate_object_store_failing{instance="b"}', values: 0x4 1 1 1 0x10}
      - {series: 'quorate_tiered_troubled_partitions{instance="a"}', values: 0 3x20}
    alert_rule_test:
      - alertname: QuorateObjectStoreFailing
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warn, instance: a}
            exp_annotations:
              summary: a cannot use the object store
              action: Run quorate cluster health, which says why. The disks fill meanwhile.
      - alertname: QuorateTieringBehind
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warn, instance: a}
            exp_annotations:
              summary: 3 tiered partitions on a are uploaded late, or cannot be read
              action: Run quorate cluster health, which names them.
