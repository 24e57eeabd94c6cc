# Alerts for Campanile. Prometheus loads this file by `rule_files`; the job that scrapes the nodes is named `campanile`, or `campanile-…`.
#
# critical: an outage, or the next failure loses data. Page the operator on call.
# warning: an operator should look at it today.
#
# `runbook` leads to the alert's section in the manual.
groups:
  - name: campanile-nodes
    rules:
      - alert: CampanileMajorityDown
        expr: sum by (job) (up{job=~"campanile.*"}) <= count by (job) (up{job=~"campanile.*"}) / 2
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Cluster {{ $labels.job }} has lost quorum
          description: Only {{ $value }} of the nodes can be scraped. Writes fail until a majority is up.
          runbook: docs/operate/alerts.md#campanilemajoritydown
      - alert: CampanileNoNodeReady
        expr: max by (job) (campanile_ready) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No node of {{ $labels.job }} is ready for clients
          description: The nodes are running, but all of them fail their readiness check.
          runbook: docs/operate/alerts.md#campanilenonodeready
      - alert: CampanileNodeDown
        expr: up{job=~"campanile.*"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} is down
          description: Prometheus has failed to scrape the node for five minutes.
          runbook: docs/operate/alerts.md#campanilenodedown
      - alert: CampanileNodeNotReady
        expr: campanile_ready == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} is not ready for clients
          description: The node is running, but has failed its readiness check for ten minutes.
          runbook: docs/operate/alerts.md#campanilenodenotready
      - alert: CampanileNodeCutOff
        expr: |
          1 + sum by (job, instance) (campanile_peer_connected)
            <= (1 + count by (job, instance) (campanile_peer_connected)) / 2
          and on (job) sum by (job) (up{job=~"campanile.*"}) > count by (job) (up{job=~"campanile.*"}) / 2
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} cannot reach a majority of the nodes
          description: The other nodes are up, but this node is partitioned from them. Writes by its clients fail.
          runbook: docs/operate/alerts.md#campanilenodecutoff
      - alert: CampanileNodeUnfit
        expr: max by (job, node, cause) (campanile_node_unfit{cause!="other_history"}) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.node }} is unhealthy ({{ $labels.cause }})
          description: The node is running, but makes no progress and reports itself unfit. One more failure can stop writes.
          runbook: docs/operate/alerts.md#campanilenodeunfit
      - alert: CampanileJobStuck
        expr: campanile_job_stuck == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Background job {{ $labels.task }} is stuck on node {{ $labels.instance }}
          description: The job keeps failing, or one of its runs hangs.
          runbook: docs/operate/alerts.md#campanilejobstuck
      - alert: CampanileOtherHistory
        expr: max by (job, node) (campanile_node_unfit{cause="other_history"}) == 1
        labels: { severity: critical }
        annotations:
          summary: The data of node {{ $labels.node }} conflicts with that of other nodes (split brain)
          description: Each side may have the only copy of some messages. Do not delete any data directory until you have chosen which side to keep.
          runbook: docs/operate/alerts.md#campanileotherhistory
      - alert: CampanileLinkBroken
        expr: max by (job, from, to) (campanile_link_broken) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.from }} cannot reach node {{ $labels.to }}
          description: Both nodes are running. One more failure can stop writes.
          runbook: docs/operate/alerts.md#campanilelinkbroken
      - alert: CampanileNodeRestarts
        expr: resets(campanile_uptime_seconds[1h]) >= 3
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} keeps restarting
          description: The node has restarted {{ $value }} times in the last hour.
          runbook: docs/operate/alerts.md#campanilenoderestarts
      - alert: CampanileRemovalStuck
        expr: max by (job, node) (changes(campanile_leaving_remaining[15m])) == 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: The removal of node {{ $labels.node }} is stuck
          description: No shards or files have moved off the node for an hour.
          runbook: docs/operate/alerts.md#campanileremovalstuck

  - name: campanile-shards
    rules:
      - alert: CampanileNoLeader
        expr: max by (job, shard) (campanile_shard_has_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Shard {{ $labels.shard }} has no leader
          description: Too few of its voters are up and connected to form a quorum. Writes to its conversations fail.
          runbook: docs/operate/alerts.md#campanilenoleader
      - alert: CampanileNoWrites
        expr: |
          max by (job, shard) (campanile_shard_takes_writes) == 0
            and max by (job, shard) (campanile_shard_has_leader) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Shard {{ $labels.shard }} accepts no writes
          description: It has a leader, but the disks of its nodes are full or unresponsive. Writes to its conversations fail.
          runbook: docs/operate/alerts.md#campanilenowrites
      - alert: CampanileManyElections
        expr: max by (job, shard) (increase(campanile_shard_terms_total[30m])) > 10
        labels: { severity: warning }
        annotations:
          summary: Shard {{ $labels.shard }} has frequent leader elections
          description: There were {{ $value | printf "%.0f" }} elections in the last 30 minutes. Writes pause during each.
          runbook: docs/operate/alerts.md#campanilemanyelections
      - alert: CampanileReplicaBehind
        expr: >-
          campanile_shard_lag > 1000
          or max by (job, shard) (campanile_shard_applied) - on (job, shard) group_right campanile_shard_applied > 1000
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The replica of shard {{ $labels.shard }} on node {{ $labels.instance }} is lagging
          description: The node has yet to apply {{ $value }} log entries. Its clients see messages late.
          runbook: docs/operate/alerts.md#campanilereplicabehind
      - alert: CampanileReplicaDiffers
        expr: max_over_time(campanile_shard_diverged[15m]) == 1
        labels: { severity: warning }
        annotations:
          summary: The replica of shard {{ $labels.shard }} on node {{ $labels.instance }} has diverged
          description: The node serves no data from this replica, and rebuilds it from the others.
          runbook: docs/operate/alerts.md#campanilereplicadiffers
      - alert: CampanileDamagedRecords
        expr: campanile_shard_damaged_records > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Shard {{ $labels.shard }} on node {{ $labels.instance }} has corrupted records
          description: '{{ $value }} records are unreadable, and have not been repaired from other replicas.'
          runbook: docs/operate/alerts.md#campaniledamagedrecords
      - alert: CampanileCopyFails
        expr: campanile_shard_copy_failing == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} cannot send a snapshot of shard {{ $labels.shard }} to another node
          description: The shard is under-replicated until the transfer succeeds.
          runbook: docs/operate/alerts.md#campanilecopyfails
      - alert: CampanileFilesMissing
        expr: max by (job) (campanile_files_missing) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Attachments are missing in {{ $labels.job }}
          description: '{{ $value }} attached files are missing or corrupted on all nodes. Their downloads fail.'
          runbook: docs/operate/alerts.md#campanilefilesmissing

  - name: campanile-storage
    rules:
      - alert: CampanileDiskFillsUp
        # Of a node that has just started the trend says nothing.
        expr: |
          predict_linear(campanile_disk_free_bytes[6h], 4 * 86400) < 0
          and campanile_disk_space == 0 and campanile_uptime_seconds > 6 * 3600
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: The disk of node {{ $labels.instance }} will be full within four days
          description: There is enough free space now, but it is shrinking quickly.
          runbook: docs/operate/alerts.md#campanilediskfillsup
      - alert: CampanileDiskLow
        expr: campanile_disk_space == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} is low on disk space
          description: The node still works normally. With less free space, it gives up the leadership of its shards.
          runbook: docs/operate/alerts.md#campaniledisklow
      - alert: CampanileDiskFull
        expr: campanile_disk_space >= 2
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The disk of node {{ $labels.instance }} is {{ if eq $value 2.0 }}nearly {{ end }}full
          description: The node no longer leads any shard. If this happens on all nodes, writes fail.
          runbook: docs/operate/alerts.md#campanilediskfull
      - alert: CampanileStorageFailed
        expr: campanile_storage_failed == 1
        labels: { severity: critical }
        annotations:
          summary: Storage has failed on node {{ $labels.instance }}
          description: A disk write failed, and the node can no longer store data.
          runbook: docs/operate/alerts.md#campanilestoragefailed
      - alert: CampanileDiskHangs
        expr: campanile_storage_sync_age_seconds > 10
        labels: { severity: critical }
        annotations:
          summary: The disk of node {{ $labels.instance }} is unresponsive
          description: A write has been pending for {{ $value | humanizeDuration }}.
          runbook: docs/operate/alerts.md#campanilediskhangs
      - alert: CampanileDiskSlow
        expr: histogram_quantile(0.99, rate(campanile_storage_sync_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The disk of node {{ $labels.instance }} is slow
          description: The 99th percentile of fsync latency is {{ $value | humanizeDuration }}. Every message waits for an fsync.
          runbook: docs/operate/alerts.md#campanilediskslow
      - alert: CampanileWritesWait
        expr: campanile_storage_queue > 1000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} has a write backlog
          description: '{{ $value }} writes are queued for the disk.'
          runbook: docs/operate/alerts.md#campanilewriteswait
      - alert: CampanileFilesLackCopies
        expr: max by (job) (campanile_cluster_files_lacking) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: Attachments in {{ $labels.job }} are under-replicated
          description: '{{ $value }} attached files are on only one node, or on no reachable node. One disk failure can lose them.'
          runbook: docs/operate/alerts.md#campanilefileslackcopies

      - alert: CampanileBackupOld
        # Each part that a restore needs: messages, files and keys, and their copy outside the node's disk.
        # Without a report of the parts, the copies of shards count. A copy that has only ever failed has the time 0.
        expr: |
          time() - (
            max by (job, part) (campanile_backup_part_timestamp_seconds{part!="settings"})
            or label_replace(min by (job) (max by (job, shard) (campanile_backup_timestamp_seconds)), "part", "messages", "", "")
          ) > 2 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The newest backup of {{ $labels.job }} is too old
          description: >-
            {{ if gt $value 1e9 }}No off-site copy has succeeded yet.{{ else }}The last complete
            {{ if eq $labels.part "elsewhere" }}backup outside the node's disk{{ else }}backup of its
            {{ $labels.part }}{{ end }} was made {{ $value | humanizeDuration }} ago.{{ end }}
          runbook: docs/operate/alerts.md#campanilebackupold
      - alert: CampanileDeletionPaused
        expr: max by (job) (campanile_deletion_paused) == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: Retention and erasures are paused after a restore
          description: Expired messages and erased users stay until an operator allows deletion again.
          runbook: docs/operate/alerts.md#campaniledeletionpaused
      - alert: CampanileBackupMissing
        expr: |
          max by (job) (campanile_uptime_seconds) > 2 * 86400
          unless on (job) (
            count by (job) (max by (job, part) (campanile_backup_part_timestamp_seconds{part=~"files|keys"})) == 2
            and on (job) campanile_backup_timestamp_seconds
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: There is no complete backup of {{ $labels.job }}
          description: Its messages, files or keys have never been backed up, and it has been up for {{ $value | humanizeDuration }}.
          runbook: docs/operate/alerts.md#campanilebackupmissing

  - name: campanile-load
    rules:
      - alert: CampanileSlowAcks
        expr: histogram_quantile(0.99, rate(campanile_acknowledgement_seconds_bucket[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Write latency is high on node {{ $labels.instance }}
          description: The 99th percentile of acknowledgement latency is {{ $value | humanizeDuration }}.
          runbook: docs/operate/alerts.md#campanileslowacks
      - alert: CampanileOverloaded
        expr: |
          rate(campanile_refusals_total{code="overloaded"}[5m])
            > on (job, instance) 0.01 * rate(campanile_requests_total[5m])
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} is overloaded and rejects requests
          description: It rejects {{ $value | humanize }} requests per second, more than 1% of all requests.
          runbook: docs/operate/alerts.md#campanileoverloaded
      - alert: CampanileLoginsRefused
        expr: increase(campanile_password_hashes_refused_total[5m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} is overloaded and rejects logins
          description: Password logins arrive faster than the node's CPU can hash them.
          runbook: docs/operate/alerts.md#campanileloginsrefused

      - alert: CampanileMemoryLow
        expr: process_resident_memory_bytes / campanile_memory_limit_bytes > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} is low on memory
          description: It uses {{ $value | humanizePercentage }} of its memory limit.
          runbook: docs/operate/alerts.md#campanilememorylow
      - alert: CampanileFilesRunOut
        expr: process_open_fds{job=~"campanile.*"} / process_max_fds > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} is running out of file descriptors
          description: It uses {{ $value | humanizePercentage }} of its open file limit. At the limit, it accepts no more connections.
          runbook: docs/operate/alerts.md#campanilefilesrunout
      - alert: CampanileConnectionsRunOut
        expr: campanile_connections / ignoring (cause) campanile_connections_limit > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} is near its connection limit
          description: It uses {{ $value | humanizePercentage }} of its connection limit.
          runbook: docs/operate/alerts.md#campanileconnectionsrunout

  - name: campanile-security
    rules:
      - alert: CampanileClockOff
        expr: campanile_clock_right == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The clock of node {{ $labels.instance }} may be wrong
          description: Until the clock is corrected or confirmed, the node deletes no expired data, and may give up the leadership of its shards.
          runbook: docs/operate/alerts.md#campanileclockoff
      - alert: CampanileCertificateEnds
        expr: campanile_certificate_end_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The {{ $labels.certificate }} certificate of node {{ $labels.instance }} expires soon
          description: It expires in {{ $value | humanizeDuration }}. After that, clients cannot connect.
          runbook: docs/operate/alerts.md#campanilecertificateends
      - alert: CampanileAuditLogFailed
        expr: campanile_audit_failed == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Node {{ $labels.instance }} cannot write its audit logs
          description: No user can log in on this node, and no operator can administer it.
          runbook: docs/operate/alerts.md#campanileauditlogfailed
      - alert: CampanileAuditRecordsMissed
        expr: increase(campanile_audit_missed_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} has dropped audit records
          description: The node could not keep up and dropped {{ $value | printf "%.0f" }} records. Only their number was logged.
          runbook: docs/operate/alerts.md#campanileauditrecordsmissed
      - alert: CampanileIncidentOpen
        expr: max by (job, level) (campanile_incidents) > 0
        labels:
          severity: '{{ if or (eq $labels.level "I") (eq $labels.level "II") }}critical{{ else }}warning{{ end }}'
        annotations:
          summary: A level {{ $labels.level }} security incident is open
          description: '{{ $value }} incidents of this level are open.'
          runbook: docs/operate/alerts.md#campanileincidentopen
