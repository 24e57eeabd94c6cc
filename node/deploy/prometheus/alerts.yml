# Alerts for Campanile. Prometheus loads this file by `rule_files`; the job that reads the nodes is named `campanile`, or `campanile-…`.
#
# critical: people cannot use the service, or the next fault loses something. Page the operator on call.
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
          summary: Most nodes of {{ $labels.job }} are down
          description: Only {{ $value }} of the nodes can be reached. No message can be stored until a majority runs.
          runbook: docs/operate/alerts.md#campanilemajoritydown
      - alert: CampanileNoNodeReady
        expr: max by (job) (campanile_ready) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No node of {{ $labels.job }} is ready for clients
          description: The nodes run, but none of them should get clients.
          runbook: docs/operate/alerts.md#campanilenonodeready
      - alert: CampanileNodeDown
        expr: up{job=~"campanile.*"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} is down
          description: Prometheus has not been able to read the node's metrics for five minutes.
          runbook: docs/operate/alerts.md#campanilenodedown
      - alert: CampanileNodeNotReady
        expr: campanile_ready == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} is not ready for clients
          description: The node runs, but load balancers have sent no clients to it for ten minutes.
          runbook: docs/operate/alerts.md#campanilenodenotready
      - alert: CampanileNodeCutOff
        expr: |
          1 + sum by (job, instance) (campanile_peer_connected)
            <= (1 + count by (job, instance) (campanile_peer_connected)) / 2
          and on (job) sum by (job) (up{job=~"campanile.*"}) > count by (job) (up{job=~"campanile.*"}) / 2
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} reaches no majority of the nodes
          description: The other nodes run, but the network between them and this node is broken. Its clients can store nothing.
          runbook: docs/operate/alerts.md#campanilenodecutoff
      - alert: CampanileNodeUnfit
        expr: max by (job, node, cause) (campanile_node_unfit{cause!="other_history"}) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.node }} is unfit ({{ $labels.cause }})
          description: It runs, but does not do its work. One more fault can stop writes.
          runbook: docs/operate/alerts.md#campanilenodeunfit
      - alert: CampanileJobStuck
        expr: campanile_job_stuck == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The background job {{ $labels.task }} makes no progress on {{ $labels.instance }}
          description: It keeps failing, or one of its rounds hangs.
          runbook: docs/operate/alerts.md#campanilejobstuck
      - alert: CampanileOtherHistory
        expr: max by (job, node) (campanile_node_unfit{cause="other_history"}) == 1
        labels: { severity: critical }
        annotations:
          summary: The data of node {{ $labels.node }} has another history than that of other nodes
          description: Each side may have the only copy of messages. Delete no data directory until you have chosen a history.
          runbook: docs/operate/alerts.md#campanileotherhistory
      - alert: CampanileLinkBroken
        expr: max by (job, from, to) (campanile_link_broken) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.from }} does not reach node {{ $labels.to }}
          description: Both nodes run. One more fault can stop writes.
          runbook: docs/operate/alerts.md#campanilelinkbroken
      - alert: CampanileNodeRestarts
        expr: resets(campanile_uptime_seconds[1h]) >= 3
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} starts again and again
          description: The node has started {{ $value }} times within an hour.
          runbook: docs/operate/alerts.md#campanilenoderestarts
      - alert: CampanileRemovalStuck
        expr: max by (job, node) (changes(campanile_leaving_remaining[15m])) == 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.node }} does not get out of the cluster
          description: It is to be removed, and has handed over nothing for an hour.
          runbook: docs/operate/alerts.md#campanileremovalstuck

  - name: campanile-shards
    rules:
      - alert: CampanileNoLeader
        expr: max by (job, shard) (campanile_shard_has_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Shard {{ $labels.shard }} has no leader
          description: Too few of its voters run, or reach each other. Nothing can be written to its conversations.
          runbook: docs/operate/alerts.md#campanilenoleader
      - alert: CampanileNoWrites
        expr: |
          max by (job, shard) (campanile_shard_takes_writes) == 0
            and max by (job, shard) (campanile_shard_has_leader) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Shard {{ $labels.shard }} stores nothing
          description: It has a leader, but the disks of its nodes are full or do not answer. Nothing can be written to its conversations.
          runbook: docs/operate/alerts.md#campanilenowrites
      - alert: CampanileManyElections
        expr: max by (job, shard) (increase(campanile_shard_terms_total[30m])) > 10
        labels: { severity: warning }
        annotations:
          summary: Shard {{ $labels.shard }} changes its leader too often
          description: There were {{ $value | printf "%.0f" }} elections in half an hour. Writes wait during each.
          runbook: docs/operate/alerts.md#campanilemanyelections
      - alert: CampanileReplicaBehind
        expr: >-
          campanile_shard_lag > 1000
          or max by (job, shard) (campanile_shard_applied) - on (job, shard) group_right campanile_shard_applied > 1000
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} is behind in shard {{ $labels.shard }}
          description: The node has yet to apply {{ $value }} log entries. Its clients see messages late.
          runbook: docs/operate/alerts.md#campanilereplicabehind
      - alert: CampanileReplicaDiffers
        expr: max_over_time(campanile_shard_diverged[15m]) == 1
        labels: { severity: warning }
        annotations:
          summary: Shard {{ $labels.shard }} on node {{ $labels.instance }} differs from the other replicas
          description: The node shows nothing of this shard, and rebuilds it from the others.
          runbook: docs/operate/alerts.md#campanilereplicadiffers
      - alert: CampanileDamagedRecords
        expr: campanile_shard_damaged_records > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Shard {{ $labels.shard }} on node {{ $labels.instance }} has damaged records
          description: '{{ $value }} records cannot be read, and the other nodes have not repaired them.'
          runbook: docs/operate/alerts.md#campaniledamagedrecords
      - alert: CampanileCopyFails
        expr: campanile_shard_copy_failing == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} cannot copy shard {{ $labels.shard }} to another node
          description: The shard lacks a replica until that succeeds.
          runbook: docs/operate/alerts.md#campanilecopyfails
      - alert: CampanileFilesMissing
        expr: max by (job) (campanile_files_missing) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Files of {{ $labels.job }} are missing
          description: '{{ $value }} files of messages are missing or damaged on all nodes. Their downloads fail.'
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
          description: There is enough space now, but it shrinks quickly.
          runbook: docs/operate/alerts.md#campanilediskfillsup
      - alert: CampanileDiskLow
        expr: campanile_disk_space == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The disk of node {{ $labels.instance }} has little free space
          description: The node works as usual. With less space it leads no shards.
          runbook: docs/operate/alerts.md#campaniledisklow
      - alert: CampanileDiskFull
        expr: campanile_disk_space >= 2
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The disk of node {{ $labels.instance }} is {{ if eq $value 2.0 }}nearly {{ end }}full
          description: The node leads no shards any more. Once all nodes are like this, no message can be stored.
          runbook: docs/operate/alerts.md#campanilediskfull
      - alert: CampanileStorageFailed
        expr: campanile_storage_failed == 1
        labels: { severity: critical }
        annotations:
          summary: Node {{ $labels.instance }} can store nothing
          description: A write to the disk has failed.
          runbook: docs/operate/alerts.md#campanilestoragefailed
      - alert: CampanileDiskHangs
        expr: campanile_storage_sync_age_seconds > 10
        labels: { severity: critical }
        annotations:
          summary: The disk of node {{ $labels.instance }} does not answer
          description: The node has waited for one write for {{ $value | humanizeDuration }}.
          runbook: docs/operate/alerts.md#campanilediskhangs
      - alert: CampanileDiskSlow
        expr: histogram_quantile(0.99, rate(campanile_storage_sync_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The disk of node {{ $labels.instance }} is slow
          description: One write in a hundred takes longer than {{ $value | humanizeDuration }}. Every message waits for such writes.
          runbook: docs/operate/alerts.md#campanilediskslow
      - alert: CampanileWritesWait
        expr: campanile_storage_queue > 1000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Writes pile up on node {{ $labels.instance }}
          description: '{{ $value }} writes wait for the disk.'
          runbook: docs/operate/alerts.md#campanilewriteswait
      - alert: CampanileFilesLackCopies
        expr: max by (job) (campanile_cluster_files_lacking) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: Files of {{ $labels.job }} lack a copy
          description: '{{ $value }} files of messages are on one node only, or on none that is reached. If its disk fails, they are lost.'
          runbook: docs/operate/alerts.md#campanilefileslackcopies

      - alert: CampanileBackupOld
        # Each part that a restore needs: messages, files and keys, and their copy outside the node's disk.
        # Earlier releases only count the copies of shards. A copy that has only ever failed has the time 0.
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
            {{ if gt $value 1e9 }}No copy off site has succeeded yet.{{ else }}The last complete
            {{ if eq $labels.part "elsewhere" }}backup outside the node's disk{{ else }}copy of its
            {{ $labels.part }}{{ end }} was made {{ $value | humanizeDuration }} ago.{{ end }}
          runbook: docs/operate/alerts.md#campanilebackupold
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
          description: Its messages, files or keys were never backed up, and it has run for {{ $value | humanizeDuration }}.
          runbook: docs/operate/alerts.md#campanilebackupmissing

  - name: campanile-load
    rules:
      - alert: CampanileSlowAcks
        expr: histogram_quantile(0.99, rate(campanile_acknowledgement_seconds_bucket[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Messages are stored slowly on node {{ $labels.instance }}
          description: One request in a hundred waits longer than {{ $value | humanizeDuration }} for its acknowledgement.
          runbook: docs/operate/alerts.md#campanileslowacks
      - alert: CampanileOverloaded
        expr: |
          rate(campanile_refusals_total{code="overloaded"}[5m])
            > on (job, instance) 0.01 * rate(campanile_requests_total[5m])
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} refuses requests because of overload
          description: It refuses {{ $value | humanize }} requests a second, more than one in a hundred.
          runbook: docs/operate/alerts.md#campanileoverloaded
      - alert: CampanileLoginsRefused
        expr: increase(campanile_password_hashes_refused_total[5m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} refuses logins because of overload
          description: More people log in by password than the node's processor can check.
          runbook: docs/operate/alerts.md#campanileloginsrefused

      - alert: CampanileMemoryLow
        expr: process_resident_memory_bytes / campanile_memory_limit_bytes > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} needs most of its memory
          description: It uses {{ $value | humanizePercentage }} of what it may have.
          runbook: docs/operate/alerts.md#campanilememorylow
      - alert: CampanileFilesRunOut
        expr: process_open_fds{job=~"campanile.*"} / process_max_fds > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} can soon take no more connections
          description: It has opened {{ $value | humanizePercentage }} of the files and connections that it may.
          runbook: docs/operate/alerts.md#campanilefilesrunout
      - alert: CampanileConnectionsRunOut
        expr: campanile_connections / ignoring (cause) campanile_connections_limit > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} is near its limit of connections
          description: It has {{ $value | humanizePercentage }} of the connections that it accepts.
          runbook: docs/operate/alerts.md#campanileconnectionsrunout

  - name: campanile-security
    rules:
      - alert: CampanileClockOff
        expr: campanile_clock_right == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The clock of node {{ $labels.instance }} is not trusted
          description: The node deletes nothing that is old, and may lead no shards, until its clock is right or confirmed.
          runbook: docs/operate/alerts.md#campanileclockoff
      - alert: CampanileCertificateEnds
        expr: campanile_certificate_end_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The certificate for {{ $labels.certificate }} of node {{ $labels.instance }} ends soon
          description: 'Time left: {{ $value | humanizeDuration }}. After that no client can connect.'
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
          summary: The audit logs of node {{ $labels.instance }} lack records
          description: The node had no time to write {{ $value | printf "%.0f" }} records. It wrote only how many there were.
          runbook: docs/operate/alerts.md#campanileauditrecordsmissed
      - alert: CampanileIncidentOpen
        expr: max by (job, level) (campanile_incidents) > 0
        labels:
          severity: '{{ if or (eq $labels.level "I") (eq $labels.level "II") }}critical{{ else }}warning{{ end }}'
        annotations:
          summary: There is a security incident of level {{ $labels.level }}
          description: '{{ $value }} incidents of this level are not over.'
          runbook: docs/operate/alerts.md#campanileincidentopen
