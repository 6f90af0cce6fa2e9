# Alert rules for Prometheus. "page" is for problems that affect clients now.
# Every aggregation keeps the labels that tell clusters apart: cluster, namespace, service and job.
groups:
  - name: quorate
    rules:
      - alert: QuorateNodeDown
        expr: up{job="quorate"} == 0
        for: 2m
        labels: {severity: warn}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          action: See the node's log and `quorate cluster health`. Losing a second node may stop the cluster.
      - alert: QuoratePortUnreachable
        # A node that is cut off misses all the others, which says nothing about them.
        expr: >-
          count by (cluster, namespace, service, job, peer, port, address)
          (quorate_peer_unreachable unless ignoring (peer, port, address) quorate_cluster_lost == 1)
        for: 2m
        labels: {severity: warn}
        annotations:
          summary: "{{ $value }} of the nodes cannot reach node {{ $labels.peer }} at {{ $labels.address }}, its {{ $labels.port }} port"
          action: "If the node runs, check the firewalls on the way. `quorate cluster health` names the cause."
      - alert: QuorateNodeCutOff
        expr: quorate_cluster_lost == 1
        for: 30s
        labels: {severity: warn}
        annotations:
          summary: "{{ $labels.instance }} has lost the cluster, and sends its clients to the other nodes"
          action: "Check its network. `quorate cluster health` names the link or the port."
      - alert: QuorateNodeStalled
        expr: quorate_job_stalled_seconds > 0
        for: 30s
        labels: {severity: warn}
        annotations:
          summary: "the {{ $labels.task }} on {{ $labels.instance }} has been stalled for {{ $value | humanizeDuration }}"
          action: "Check its disk first. `quorate cluster health` names the directory."
      - alert: QuorateNodeSidelined
        expr: quorate_broker_sidelined == 1
        for: 15m
        labels: {severity: warn}
        annotations:
          summary: "{{ $labels.instance }} is half broken, or keeps relapsing, and has given up its partitions"
          action: "`quorate cluster health` says why. Losing a second node may stop the cluster."
      - alert: QuorateOfflinePartitions
        expr: quorate_replica_offline_partitions > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} partitions on {{ $labels.instance }} have no leader"
          action: Start the nodes that are down; `quorate cluster health` names the partitions and their replicas.
      - alert: QuorateUnderMinISR
        expr: quorate_replica_under_min_isr_partitions > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} partitions led by {{ $labels.instance }} refuse acks=all"
          action: Start the nodes that are down, or find out why they are slow.
      - alert: QuorateUnderReplicated
        expr: quorate_replica_under_replicated_partitions > 0
        for: 15m
        labels: {severity: warn}
        annotations:
          summary: "{{ $value }} partitions led by {{ $labels.instance }} have out-of-sync replicas"
          action: A node is down, or its disk or network cannot keep up.
      - alert: QuorateConsensusDown
        expr: quorate_consensus_plugin_up == 0 or quorate_consensus_plugin_crash_loop == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "the consensus plugin of {{ $labels.instance }} does not stay up"
          action: "`quorate consensus status` shows its last output."
      - alert: QuorateMetadataNotCommitting
        # One node that knows no leader may just be cut off. One that reports no_commits is enough, since only the leader may know.
        expr: >-
          min by (cluster, namespace, service, job) (sum without (reason) (quorate_failing_logs{log="metadata"})) > 0
          or max by (cluster, namespace, service, job) (quorate_failing_logs{log="metadata",reason="no_commits"}) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: the metadata log commits nothing, so topics and their leaders cannot change
          action: "`quorate cluster health` names the nodes or the store. Restart no node that still serves, unless health advises it."
      - alert: QuorateLogletNotCommitting
        # Each loglet is judged like the metadata log. A node that has lost the cluster may still hold one that has ended.
        expr: >-
          count by (cluster, namespace, service, job) (
            min by (cluster, namespace, service, job, loglet) (
              sum without (reason) (quorate_loglet_failing) unless ignoring (loglet) quorate_cluster_lost == 1
            ) > 0
            or max by (cluster, namespace, service, job, loglet) (quorate_loglet_failing{reason="no_commits"}) > 0
          )
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} loglets commit nothing"
          action: Their partitions take no records. `quorate cluster health` names the nodes or the store.
      - alert: QuorateStoreProblem
        # The kind may alternate, so the rule leaves it out.
        expr: >-
          max without (kind) (quorate_consensus_plugin_store_problem) > 0
          or max without (kind) (quorate_topics_consensus_plugin_store_problem) > 0
        for: 1m
        labels: {severity: warn}
        annotations:
          summary: "{{ $labels.backend }} on {{ $labels.instance }} has a problem with its store"
          action: "`quorate cluster health` gives the store's error and the remedy."
      - alert: QuorateTopicsBackendDown
        # A failure is forgotten before each retry, so the rule looks back.
        expr: >-
          max_over_time(quorate_replication_backend_failing[3m]) == 1
          or quorate_topics_consensus_plugin_up == 0 or quorate_topics_consensus_plugin_crash_loop == 1
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: "{{ $labels.backend }} does not run for the topics on {{ $labels.instance }}"
          action: See `quorate cluster health` and the node's log.
      - alert: QuorateReplicationFallback
        expr: sum by (cluster, namespace, service, job, backend) (quorate_replication_fallback_partitions{reason!~"unsuitable|reassignment"}) > 0
        for: 30m
        labels: {severity: warn}
        annotations:
          summary: "{{ $value }} partitions use in-sync replicas instead of {{ $labels.backend }}"
          action: "`quorate cluster health` says why."
      - alert: QuorateSwitchStuck
        expr: max by (cluster, namespace, service, job) (quorate_switch_step) > 0
        for: 10m
        labels: {severity: warn}
        annotations:
          summary: "a switch of the consensus backend is stuck at step {{ $value }} of 6"
          action: "`quorate consensus status` names the nodes that it waits for. Start them, or remove them."
      - alert: QuorateSwitchFailing
        expr: >-
          max by (cluster, namespace, service, job) (delta(quorate_switch_failed_attempts[15m])) >= 2
          and max by (cluster, namespace, service, job) (quorate_switch_wishes) > 0
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: a switch of the consensus backend keeps being given up
          action: "`quorate consensus status` says why. Fix the cause, or change consensus/backend back."
      - alert: QuorateSwitchBlocked
        expr: >-
          max by (cluster, namespace, service, job) (quorate_switch_wishes) > 0
          unless max by (cluster, namespace, service, job) (delta(quorate_switch_failed_attempts[15m])) >= 2
        for: 6h
        labels: {severity: warn}
        annotations:
          summary: "{{ $value }} nodes have asked for another consensus backend for hours"
          action: "`quorate consensus status` says why no switch starts."
      - alert: QuorateSlowDisk
        expr: histogram_quantile(0.99, sum by (cluster, namespace, service, job, instance, le) (rate(quorate_wal_sync_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warn}
        annotations:
          summary: "syncs of the commit log on {{ $labels.instance }} take {{ $value | humanizeDuration }}"
          action: Something else is using the disk, or it is failing. Producers wait for it.
      - alert: QuorateDiskSpaceLow
        expr: >-
          min without (dir) (quorate_disk_free_bytes / quorate_disk_size_bytes) < 0.15
          or min without (dir) (quorate_disk_free_bytes / quorate_disk_size_bytes)
          and ignoring (dir) (quorate_disk_free_bytes{dir="data"} < ignoring (dir) 2 * quorate_disk_min_free_bytes)
        for: 1m
        labels: {severity: warn}
        annotations:
          summary: "a disk of {{ $labels.instance }} has only {{ $value | humanizePercentage }} free"
          action: Lower the retention of the largest topics, move partitions away, or enlarge the disk.
          largest_topics: >-
            {{ range $i, $topic := printf "sort_desc(quorate_topic_size_bytes{cluster=%q,namespace=%q,service=%q,job=%q,instance=%q})"
            $labels.cluster $labels.namespace $labels.service $labels.job $labels.instance | query }}{{ if lt $i 3 }}{{ if $i }},
            {{ end }}{{ $topic.Labels.topic }} ({{ humanize1024 $topic.Value }}B){{ end }}{{ end }}
      - alert: QuorateDiskFull
        expr: >-
          min without (dir) (quorate_disk_free_bytes / quorate_disk_size_bytes) < 0.05
          or min without (dir) (quorate_disk_free_bytes / quorate_disk_size_bytes) and quorate_disk_full == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "a disk of {{ $labels.instance }} has only {{ $value | humanizePercentage }} free"
          action: Free some space now. The node refuses records while its disk is full.
          largest_topics: >-
            {{ range $i, $topic := printf "sort_desc(quorate_topic_size_bytes{cluster=%q,namespace=%q,service=%q,job=%q,instance=%q})"
            $labels.cluster $labels.namespace $labels.service $labels.job $labels.instance | query }}{{ if lt $i 3 }}{{ if $i }},
            {{ end }}{{ $topic.Labels.topic }} ({{ humanize1024 $topic.Value }}B){{ end }}{{ end }}
      - alert: QuorateRecordsAside
        expr: quorate_aside_entries > 0
        labels: {severity: warn}
        annotations:
          summary: "{{ $labels.instance }} has set records aside, which may be their only copy"
          action: "`quorate aside list` says why. Produce again what is missing, then remove the entries."
      - alert: QuorateDeadLettersBlocked
        expr: quorate_share_blocked_dead_letters > 0
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: "share group {{ $labels.consumergroup }} cannot write its dead letters: {{ $labels.cause }}"
          action: "`quorate cluster health` gives the remedy. The group stops at its limit of locks."
      - alert: QuorateMirrorStopped
        expr: quorate_mirror_partitions{state="stopped"} > 0
        labels: {severity: warn}
        annotations:
          summary: "partitions of mirror {{ $labels.source }} have stopped"
          action: "`quorate mirror status` gives the reason and the remedy."
      - alert: QuorateMirrorWaiting
        expr: quorate_mirror_partitions{state="waiting"} > 0
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: "partitions of mirror {{ $labels.source }} are not being copied"
          action: "`quorate mirror status` says why. Act before the source deletes the records."
      - alert: QuorateMirrorProblems
        expr: quorate_mirror_problems > 0
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: "mirror {{ $labels.source }} cannot copy some topics, settings, offsets or ACLs"
          action: "`quorate mirror status` lists the problems."
      - alert: QuorateMirrorFallsBehind
        expr: quorate_mirror_lag_offsets > 100000 and delta(quorate_mirror_lag_offsets[10m]) > 0
        for: 15m
        labels: {severity: warn}
        annotations:
          summary: "the lag of mirror {{ $labels.source }} keeps growing"
          action: "Raise its throttle, or end the transaction that is open at the source."
      - alert: QuorateConsumerLag
        # The age already says for how long a group has been behind; the range ignores a moment's lag on old records.
        expr: max without (instance) (min_over_time(quorate_consumergroup_lag_seconds[5m])) > 600
        labels: {severity: warn}
        annotations:
          summary: "group {{ $labels.consumergroup }} is more than 10 minutes behind on {{ $labels.topic }}"
          action: Check that its consumers run and keep up. If the group is no longer used, delete it.
      - alert: QuorateConsumerLagHigh
        expr: max without (instance) (quorate_consumergroup_lag_records) > 100000
        for: 10m
        labels: {severity: warn}
        annotations:
          summary: "group {{ $labels.consumergroup }} is {{ $value | humanize }} records behind on {{ $labels.topic }}"
          action: Add consumers, or raise this threshold if the lag is normal for the topic's rate.
      - alert: QuorateHangingTransaction
        # A group's lag leaves out what such a transaction hides. The time exceeds transaction.max.timeout.ms.
        expr: quorate_replica_last_stable_offset_lag_records > 0 and resets(quorate_replica_last_stable_offset_lag_records[5m]) == 0
        for: 20m
        labels: {severity: warn}
        annotations:
          summary: "a transaction on {{ $labels.instance }} keeps records from read_committed consumers"
          action: Find it with `quorate txn list --hanging`.
      - alert: QuorateClusterMetricsIncomplete
        expr: up{job="quorate-cluster"} == 0 or quorate_cluster_scrape_complete == 0 or quorate_cluster_hidden_groups > 0
        for: 15m
        labels: {severity: warn}
        annotations:
          summary: "the lag of some groups is not being watched through {{ $labels.instance }}"
          action: Start the nodes that are down, and let the scraper describe all groups and topics.
      - alert: QuorateConnectionsRefused
        expr: rate(quorate_connections_refused_total[2m]) > 0
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: "{{ $labels.instance }} refuses connections because of {{ $labels.reason }}"
          action: Find the client that holds too many, or raise the limit.
      - alert: QuorateCompactionStuck
        expr: quorate_log_cleaner_uncleanable_partitions > 0
        for: 10m
        labels: {severity: warn}
        annotations:
          summary: "{{ $value }} partitions on {{ $labels.instance }} are not compacted"
          action: They grow without limit; the node's log says why.
      - alert: QuorateLogStopped
        expr: quorate_stopped_logs > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} knows of a stopped {{ $labels.log }} log, whose replicas differ"
          action: Do not restart nodes. Run quorate cluster health, and follow docs/operations/repair.md.
      - alert: QuorateRecordsDamaged
        expr: sum by (cluster, namespace, service, job, instance) (quorate_log_damaged_ranges) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has damaged records that it cannot repair"
          action: Run quorate cluster health, which names the offsets and the remedy.
      - alert: QuorateDamageFound
        expr: increase(quorate_log_damage_found_total[1h]) > 0
        labels: {severity: warn}
        annotations:
          summary: "{{ $labels.instance }} has found damage on its disk"
          action: Run quorate cluster scrub, and check the disk.
      - alert: QuorateObjectStoreFailing
        expr: quorate_object_store_failing > 0
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: "{{ $labels.instance }} cannot use the object store"
          action: Run quorate cluster health, which says why. The disks fill meanwhile.
      - alert: QuorateTieringBehind
        expr: quorate_tiered_troubled_partitions > 0
        for: 10m
        labels: {severity: warn}
        annotations:
          summary: "{{ $value }} tiered partitions on {{ $labels.instance }} are uploaded late, or cannot be read"
          action: Run quorate cluster health, which names them.
      - alert: QuorateFileDescriptors
        expr: process_open_fds{job="quorate"} / process_max_fds{job="quorate"} > 0.8
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its file descriptors in use"
          action: Raise LimitNOFILE= in the unit.
      - alert: QuorateLogLost
        expr: increase(quorate_stderr_dropped_lines_total[10m]) > 0
        labels: {severity: warn}
        annotations:
          summary: "{{ $labels.instance }} is dropping log lines because nothing reads them"
          action: Restart the process that collects the node's stderr.
      - alert: QuorateMixedVersions
        expr: count by (cluster, namespace, service, job) (count by (cluster, namespace, service, job, version) (quorate_build_info)) > 1
        for: 1d
        labels: {severity: warn}
        annotations:
          summary: "{{ $value }} versions have run side by side for a day"
          action: Finish the upgrade.
