# promtool test rules alerts.test.yml
#
# Each test asks which alerts fire at a time, and expects no others.
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: a rolling restart, a drain of some minutes and usual values raise no alert
    interval: 1m
    input_series:
      - { series: 'up{job="campanile", instance="a"}', values: '1x9 0x1 1x20' }
      - { series: 'up{job="campanile", instance="b"}', values: '1x19 0x1 1x10' }
      - { series: 'up{job="campanile", instance="c"}', values: '1x30' }
      - { series: 'campanile_ready{job="campanile", instance="a"}', values: '1x9 _x1 0x5 1x15' }
      - { series: 'campanile_ready{job="campanile", instance="b"}', values: '1x19 _x1 1x10' }
      - { series: 'campanile_uptime_seconds{job="campanile", instance="a"}', values: '0+60x9 _x1 0+60x20' }
      - { series: 'campanile_peer_connected{job="campanile", instance="c", node="1"}', values: '1x9 0x1 1x20' }
      - { series: 'campanile_peer_connected{job="campanile", instance="c", node="2"}', values: '1x19 0x1 1x10' }
      - { series: 'campanile_shard_has_leader{job="campanile", instance="c", shard="1"}', values: '1x30' }
      - { series: 'campanile_shard_terms_total{job="campanile", instance="c", shard="1"}', values: '7x9 8x5 9x5 10x10' }
      - { series: 'campanile_shard_lag{job="campanile", instance="a", shard="1"}', values: '0x9 _x1 5000x4 0x15' }
      - { series: 'campanile_disk_free_bytes{job="campanile", instance="c"}', values: '50000000000-1000000x30' }
      - { series: 'campanile_disk_space{job="campanile", instance="c"}', values: '0x30' }
      - { series: 'campanile_clock_right{job="campanile", instance="c"}', values: '1x30' }
      - { series: 'campanile_incidents{job="campanile", instance="c", level="I"}', values: '0x30' }
    promql_expr_test:
      - { eval_time: 10m, expr: 'ALERTS{alertstate="firing"}', exp_samples: [] }
      - { eval_time: 15m, expr: 'ALERTS{alertstate="firing"}', exp_samples: [] }
      - { eval_time: 30m, expr: 'ALERTS{alertstate="firing"}', exp_samples: [] }

  - name: one node of three dies, then a second one
    interval: 1m
    input_series:
      - { series: 'up{job="campanile", instance="a"}', values: '1 0x30' }
      - { series: 'up{job="campanile", instance="b"}', values: '1x10 0x20' }
      - { series: 'up{job="campanile", instance="c"}', values: '1x30' }
      - { series: 'campanile_peer_connected{job="campanile", instance="c", node="1"}', values: '1 0x30' }
      - { series: 'campanile_peer_connected{job="campanile", instance="c", node="2"}', values: '1x10 0x20' }
      - { series: 'campanile_shard_has_leader{job="campanile", instance="c", shard="1"}', values: '1x10 0x20' }
      - { series: 'campanile_ready{job="campanile", instance="c"}', values: '1x10 0x20' }
    promql_expr_test:
      - { eval_time: 5m, expr: 'ALERTS{alertstate="firing"}', exp_samples: [] }
      - eval_time: 6m
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="CampanileNodeDown", instance="a"}', value: 1 }]
      - eval_time: 12m
        expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="CampanileNodeDown", severity="warning"}', value: 1 }
          - { labels: '{alertname="CampanileMajorityDown", severity="critical"}', value: 1 }
          - { labels: '{alertname="CampanileNoNodeReady", severity="critical"}', value: 1 }
          - { labels: '{alertname="CampanileNoLeader", severity="critical"}', value: 1 }
    alert_rule_test:
      - eval_time: 12m
        alertname: CampanileMajorityDown
        exp_alerts:
          - exp_labels: { severity: critical, job: campanile }
            exp_annotations:
              summary: Cluster campanile has lost quorum
              description: Only 1 of the nodes can be scraped. Writes fail until a majority is up.
              runbook: docs/operate/alerts.md#campanilemajoritydown

  - name: a disk hangs, a link breaks, another one breaks for a moment, and a node is founded a second time
    interval: 1m
    input_series:
      - { series: 'campanile_node_unfit{job="campanile", instance="a", node="3", cause="disk"}', values: '1x10' }
      - { series: 'campanile_node_unfit{job="campanile", instance="c", node="3", cause="disk"}', values: '1x10' }
      - { series: 'campanile_node_unfit{job="campanile", instance="b", node="2", cause="other_history"}', values: '_x5 1x5' }
      - { series: 'campanile_link_broken{job="campanile", instance="a", from="1", to="3"}', values: '1x10' }
      - { series: 'campanile_link_broken{job="campanile", instance="b", from="1", to="3"}', values: '1x10' }
      - { series: 'campanile_link_broken{job="campanile", instance="b", from="2", to="3"}', values: '1 1 stale' }
    promql_expr_test:
      - { eval_time: 1m, expr: 'ALERTS{alertstate="firing"}', exp_samples: [] }
      - eval_time: 5m
        expr: count by (alertname, severity, node, cause, from, to) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="CampanileNodeUnfit", severity="warning", node="3", cause="disk"}', value: 1 }
          - { labels: '{alertname="CampanileOtherHistory", severity="critical", node="2"}', value: 1 }
          - { labels: '{alertname="CampanileLinkBroken", severity="warning", from="1", to="3"}', value: 1 }
      - eval_time: 9m
        expr: count(ALERTS{alertname="CampanileNodeUnfit"})
        exp_samples: [{ labels: '{}', value: 1 }]

  - name: one background job keeps failing, and another one fails for a moment
    interval: 1m
    input_series:
      - { series: 'campanile_job_stuck{job="campanile", instance="a", task="erasures"}', values: '1x10' }
      - { series: 'campanile_job_stuck{job="campanile", instance="a", task="outbox"}', values: '1 1 0x8' }
    promql_expr_test:
      - eval_time: 6m
        expr: count by (alertname, task) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="CampanileJobStuck", task="erasures"}', value: 1 }]

  - name: two of five nodes die at once, one shard loses its majority, and the disks of another one are full
    interval: 1m
    input_series:
      - { series: 'up{job="campanile", instance="a"}', values: '1x10' }
      - { series: 'up{job="campanile", instance="b"}', values: '1x10' }
      - { series: 'up{job="campanile", instance="c"}', values: '1x10' }
      - { series: 'up{job="campanile", instance="d"}', values: '1 0x10' }
      - { series: 'up{job="campanile", instance="e"}', values: '1 0x10' }
      - { series: 'campanile_ready{job="campanile", instance="a"}', values: '1x10' }
      - { series: 'campanile_shard_has_leader{job="campanile", instance="a", shard="1"}', values: '1 0x10' }
      - { series: 'campanile_shard_has_leader{job="campanile", instance="b", shard="1"}', values: '1 0x10' }
      - { series: 'campanile_shard_takes_writes{job="campanile", instance="a", shard="1"}', values: '1 0x10' }
      - { series: 'campanile_shard_has_leader{job="campanile", instance="a", shard="2"}', values: '1x10' }
      - { series: 'campanile_shard_takes_writes{job="campanile", instance="a", shard="2"}', values: '1 0x10' }
      - { series: 'campanile_shard_has_leader{job="campanile", instance="a", shard="3"}', values: '0x10' }
      - { series: 'campanile_shard_has_leader{job="campanile", instance="b", shard="3"}', values: '1x10' }
      - { series: 'campanile_shard_takes_writes{job="campanile", instance="b", shard="3"}', values: '1x10' }
    promql_expr_test:
      - eval_time: 3m
        expr: count by (alertname, severity, shard) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="CampanileNoLeader", severity="critical", shard="1"}', value: 1 }
          - { labels: '{alertname="CampanileNoWrites", severity="critical", shard="2"}', value: 1 }

  - name: the only node of a cluster dies; other clusters and other programs are left out
    interval: 1m
    input_series:
      - { series: 'up{job="campanile-test", instance="a"}', values: '0x10' }
      - { series: 'up{job="campanile", instance="b"}', values: '1x10' }
      - { series: 'up{job="postgres", instance="c"}', values: '0x10' }
    promql_expr_test:
      - eval_time: 5m
        expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="CampanileNodeDown", job="campanile-test"}', value: 1 }
          - { labels: '{alertname="CampanileMajorityDown", job="campanile-test"}', value: 1 }

  - name: a node is cut off, another stays drained, a third starts again and again
    interval: 1m
    input_series:
      - { series: 'up{job="campanile", instance="a"}', values: '1x20' }
      - { series: 'up{job="campanile", instance="b"}', values: '1x20' }
      - { series: 'up{job="campanile", instance="c"}', values: '1x20' }
      - { series: 'campanile_peer_connected{job="campanile", instance="a", node="2"}', values: '0x20' }
      - { series: 'campanile_peer_connected{job="campanile", instance="a", node="3"}', values: '0x20' }
      - { series: 'campanile_peer_connected{job="campanile", instance="b", node="1"}', values: '0x20' }
      - { series: 'campanile_peer_connected{job="campanile", instance="b", node="3"}', values: '1x20' }
      - { series: 'campanile_ready{job="campanile", instance="b"}', values: '0x20' }
      - { series: 'campanile_ready{job="campanile", instance="c"}', values: '1x20' }
      - { series: 'campanile_uptime_seconds{job="campanile", instance="c"}', values: '90 30 90 30 90 30+60x14' }
    promql_expr_test:
      - eval_time: 3m
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="CampanileNodeCutOff", instance="a"}', value: 1 }]
      - eval_time: 10m
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="CampanileNodeCutOff", instance="a"}', value: 1 }
          - { labels: '{alertname="CampanileNodeNotReady", instance="b"}', value: 1 }
          - { labels: '{alertname="CampanileNodeRestarts", instance="c"}', value: 1 }

  - name: a lost node that is removed and waits for an answer, another that hands over its files, and files without copies
    interval: 1m
    input_series:
      - { series: 'campanile_leaving_remaining{job="campanile", instance="a", node="3"}', values: '8x100' }
      - { series: 'campanile_leaving_remaining{job="campanile", instance="b", node="3"}', values: '8x100' }
      - { series: 'campanile_leaving_remaining{job="campanile", instance="a", node="4"}', values: '900-7x100' }
      - { series: 'campanile_cluster_files_lacking{job="campanile", instance="a"}', values: '0x9 8x90' }
      - { series: 'campanile_cluster_files_lacking{job="campanile", instance="b"}', values: '_x20 8x80' }
      - { series: 'campanile_cluster_files_lacking{job="campanile-test", instance="c"}', values: '0x9 500x50 0x40' }
    promql_expr_test:
      - eval_time: 90m
        expr: count by (alertname, job, node) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="CampanileRemovalStuck", job="campanile", node="3"}', value: 1 }
          - { labels: '{alertname="CampanileFilesLackCopies", job="campanile"}', value: 1 }

  - name: replicas that are behind, differ or are damaged, and a shard without peace
    interval: 1m
    input_series:
      - { series: 'campanile_shard_terms_total{job="campanile", instance="a", shard="1"}', values: '3+1x30' }
      - { series: 'campanile_shard_lag{job="campanile", instance="a", shard="2"}', values: '2000+10x30' }
      - { series: 'campanile_shard_diverged{job="campanile", instance="a", shard="3"}', values: '0x9 1 0x20' }
      - { series: 'campanile_shard_damaged_records{job="campanile", instance="a", shard="4"}', values: '2x30' }
      - { series: 'campanile_shard_damaged_records{job="campanile", instance="a", shard="5"}', values: '2x5 0x25' }
      - { series: 'campanile_shard_copy_failing{job="campanile", instance="a", shard="6"}', values: '1x30' }
      - { series: 'campanile_files_missing{job="campanile", instance="a"}', values: '3x30' }
    promql_expr_test:
      - eval_time: 20m
        expr: count by (alertname, shard) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="CampanileManyElections", shard="1"}', value: 1 }
          - { labels: '{alertname="CampanileReplicaBehind", shard="2"}', value: 1 }
          - { labels: '{alertname="CampanileReplicaDiffers", shard="3"}', value: 1 }
          - { labels: '{alertname="CampanileDamagedRecords", shard="4"}', value: 1 }
          - { labels: '{alertname="CampanileCopyFails", shard="6"}', value: 1 }
          - { labels: '{alertname="CampanileFilesMissing"}', value: 1 }
      - eval_time: 30m
        expr: count by (shard) (ALERTS{alertstate="firing", alertname="CampanileReplicaDiffers"})
        exp_samples: []

  - name: disks that fill up, are low, nearly full and full
    interval: 1m
    input_series:
      - { series: 'campanile_disk_free_bytes{job="campanile", instance="a"}', values: '50000000000-10000000x80' }
      - { series: 'campanile_disk_space{job="campanile", instance="a"}', values: '0x80' }
      - { series: 'campanile_uptime_seconds{job="campanile", instance="a"}', values: '21660+60x80' }
      - { series: 'campanile_disk_free_bytes{job="campanile", instance="b"}', values: '50000000000-1000000x80' }
      - { series: 'campanile_disk_space{job="campanile", instance="b"}', values: '1x80' }
      - { series: 'campanile_disk_space{job="campanile", instance="c"}', values: '2x80' }
      - { series: 'campanile_disk_space{job="campanile", instance="d"}', values: '3x80' }
    promql_expr_test:
      - eval_time: 80m
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="CampanileDiskFillsUp", instance="a"}', value: 1 }
          - { labels: '{alertname="CampanileDiskLow", instance="b"}', value: 1 }
          - { labels: '{alertname="CampanileDiskFull", instance="c"}', value: 1 }
          - { labels: '{alertname="CampanileDiskFull", instance="d"}', value: 1 }
    alert_rule_test:
      - eval_time: 80m
        alertname: CampanileDiskFull
        exp_alerts:
          - exp_labels: { severity: critical, job: campanile, instance: c }
            exp_annotations:
              summary: The disk of node c is nearly full
              description: The node no longer leads any shard. If this happens on all nodes, writes fail.
              runbook: docs/operate/alerts.md#campanilediskfull
          - exp_labels: { severity: critical, job: campanile, instance: d }
            exp_annotations:
              summary: The disk of node d is full
              description: The node no longer leads any shard. If this happens on all nodes, writes fail.
              runbook: docs/operate/alerts.md#campanilediskfull

  - name: disks that are slow or have failed
    interval: 1m
    input_series:
      - { series: 'campanile_storage_sync_seconds_bucket{job="campanile", instance="a", le="0.25"}', values: '0+90x20' }
      - { series: 'campanile_storage_sync_seconds_bucket{job="campanile", instance="a", le="0.5"}', values: '0+100x20' }
      - { series: 'campanile_storage_sync_seconds_bucket{job="campanile", instance="a", le="+Inf"}', values: '0+100x20' }
      - { series: 'campanile_storage_sync_seconds_bucket{job="campanile", instance="b", le="0.25"}', values: '0+100x20' }
      - { series: 'campanile_storage_sync_seconds_bucket{job="campanile", instance="b", le="+Inf"}', values: '0+100x20' }
      - { series: 'campanile_storage_queue{job="campanile", instance="a"}', values: '5000x20' }
      - { series: 'campanile_storage_sync_age_seconds{job="campanile", instance="b"}', values: '0x13 45x7' }
      - { series: 'campanile_storage_failed{job="campanile", instance="c"}', values: '0x14 1x6' }
    promql_expr_test:
      - eval_time: 15m
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="CampanileDiskSlow", instance="a"}', value: 1 }
          - { labels: '{alertname="CampanileWritesWait", instance="a"}', value: 1 }
          - { labels: '{alertname="CampanileDiskHangs", instance="b"}', value: 1 }
          - { labels: '{alertname="CampanileStorageFailed", instance="c"}', value: 1 }

  - name: a cluster whose backups ended, one that never had any, one without its files, and a new one
    interval: 1m
    input_series:
      - { series: 'campanile_uptime_seconds{job="campanile", instance="a"}', values: '900000+60x30' }
      - { series: 'campanile_uptime_seconds{job="campanile-test", instance="b"}', values: '900000+60x30' }
      - { series: 'campanile_uptime_seconds{job="campanile-new", instance="d"}', values: '0+60x30' }
      - { series: 'campanile_uptime_seconds{job="campanile-texts", instance="e"}', values: '900000+60x30' }
      # The tests begin at Unix time 0. Node c made the newer backup, but not of shard 2.
      - { series: 'campanile_backup_timestamp_seconds{job="campanile", instance="a", shard="1"}', values: '-180000x30' }
      - { series: 'campanile_backup_timestamp_seconds{job="campanile", instance="a", shard="2"}', values: '-172000x30' }
      - { series: 'campanile_backup_timestamp_seconds{job="campanile", instance="c", shard="1"}', values: '-600x30' }
      - { series: 'campanile_backup_part_timestamp_seconds{job="campanile", instance="a", part="files"}', values: '-600x30' }
      - { series: 'campanile_backup_part_timestamp_seconds{job="campanile", instance="a", part="keys"}', values: '-600x30' }
      - { series: 'campanile_backup_timestamp_seconds{job="campanile-texts", instance="e", shard="1"}', values: '-600x30' }
      - { series: 'campanile_backup_part_timestamp_seconds{job="campanile-texts", instance="e", part="messages"}', values: '-600x30' }
      - { series: 'campanile_backup_part_timestamp_seconds{job="campanile-texts", instance="e", part="keys"}', values: '-172000x30' }
      - { series: 'campanile_backup_part_timestamp_seconds{job="campanile-copy", instance="f", part="messages"}', values: '-600x30' }
      - { series: 'campanile_backup_part_timestamp_seconds{job="campanile-copy", instance="f", part="elsewhere"}', values: '-172000x30' }
    promql_expr_test:
      - eval_time: 15m
        expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="CampanileBackupMissing", job="campanile-test"}', value: 1 }
          - { labels: '{alertname="CampanileBackupMissing", job="campanile-texts"}', value: 1 }
      - eval_time: 30m
        expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="CampanileBackupOld", job="campanile"}', value: 1 }
          - { labels: '{alertname="CampanileBackupOld", job="campanile-texts"}', value: 1 }
          - { labels: '{alertname="CampanileBackupOld", job="campanile-copy"}', value: 1 }
          - { labels: '{alertname="CampanileBackupMissing", job="campanile-test"}', value: 1 }
          - { labels: '{alertname="CampanileBackupMissing", job="campanile-texts"}', value: 1 }

  - name: deletion stays paused after a restore
    interval: 1m
    input_series:
      - { series: 'campanile_deletion_paused{job="campanile", instance="a"}', values: '1x70' }
      - { series: 'campanile_deletion_paused{job="campanile-test", instance="b"}', values: '1x30 0x40' }
    promql_expr_test:
      - eval_time: 65m
        expr: count by (alertname, job) (ALERTS{alertstate="firing", alertname="CampanileDeletionPaused"})
        exp_samples:
          - { labels: '{alertname="CampanileDeletionPaused", job="campanile"}', value: 1 }

  - name: more load than a node can take, and less than one refusal in a hundred
    interval: 1m
    input_series:
      - { series: 'campanile_acknowledgement_seconds_bucket{job="campanile", instance="a", le="1"}', values: '0+50x20' }
      - { series: 'campanile_acknowledgement_seconds_bucket{job="campanile", instance="a", le="5"}', values: '0+100x20' }
      - { series: 'campanile_acknowledgement_seconds_bucket{job="campanile", instance="a", le="+Inf"}', values: '0+100x20' }
      - { series: 'campanile_requests_total{job="campanile", instance="a"}', values: '0+6000x20' }
      - { series: 'campanile_refusals_total{job="campanile", instance="a", code="overloaded"}', values: '0+600x20' }
      - { series: 'campanile_requests_total{job="campanile", instance="b"}', values: '0+6000x20' }
      - { series: 'campanile_refusals_total{job="campanile", instance="b", code="overloaded"}', values: '0+6x20' }
      - { series: 'campanile_refusals_total{job="campanile", instance="b", code="not_a_member"}', values: '0+600x20' }
      - { series: 'campanile_password_hashes_refused_total{job="campanile", instance="a"}', values: '0+3x20' }
      - { series: 'campanile_password_hashes_refused_total{job="campanile", instance="b"}', values: '4x20' }
      - { series: 'process_resident_memory_bytes{job="campanile", instance="a"}', values: '900x20' }
      - { series: 'campanile_memory_limit_bytes{job="campanile", instance="a"}', values: '1000x20' }
      - { series: 'campanile_connections{job="campanile", instance="b"}', values: '500x20' }
      - { series: 'campanile_connections_limit{job="campanile", instance="b", cause="open_files"}', values: '592x20' }
      - { series: 'process_open_fds{job="campanile", instance="b"}', values: '900x20' }
      - { series: 'process_max_fds{job="campanile", instance="b"}', values: '1024x20' }
      - { series: 'process_open_fds{job="postgres", instance="c"}', values: '900x20' }
      - { series: 'process_max_fds{job="postgres", instance="c"}', values: '1024x20' }
    promql_expr_test:
      - eval_time: 15m
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="CampanileSlowAcks", instance="a"}', value: 1 }
          - { labels: '{alertname="CampanileOverloaded", instance="a"}', value: 1 }
          - { labels: '{alertname="CampanileLoginsRefused", instance="a"}', value: 1 }
          - { labels: '{alertname="CampanileMemoryLow", instance="a"}', value: 1 }
          - { labels: '{alertname="CampanileConnectionsRunOut", instance="b"}', value: 1 }
          - { labels: '{alertname="CampanileFilesRunOut", instance="b"}', value: 1 }
    alert_rule_test:
      - eval_time: 15m
        alertname: CampanileOverloaded
        exp_alerts:
          - exp_labels: { severity: warning, job: campanile, instance: a }
            exp_annotations:
              summary: Node a is overloaded and rejects requests
              description: It rejects 10 requests per second, more than 1% of all requests.
              runbook: docs/operate/alerts.md#campanileoverloaded

  - name: a wrong clock, certificates that end, audit logs that lack records, incidents
    interval: 1m
    input_series:
      - { series: 'campanile_clock_right{job="campanile", instance="a"}', values: '0x20' }
      # The tests begin at Unix time 0.
      - { series: 'campanile_certificate_end_timestamp_seconds{job="campanile", instance="a", certificate="clients"}', values: '1000000x20' }
      - { series: 'campanile_certificate_end_timestamp_seconds{job="campanile", instance="a", certificate="nodes"}', values: '2000000x20' }
      - { series: 'campanile_audit_failed{job="campanile", instance="a"}', values: '1x20' }
      - { series: 'campanile_audit_missed_total{job="campanile", instance="a"}', values: '0x9 40x11' }
      - { series: 'campanile_incidents{job="campanile", instance="a", level="I"}', values: '1x20' }
      - { series: 'campanile_incidents{job="campanile", instance="b", level="I"}', values: '1x20' }
      - { series: 'campanile_incidents{job="campanile", instance="a", level="II"}', values: '0x20' }
      - { series: 'campanile_incidents{job="campanile", instance="a", level="IV"}', values: '3x20' }
    promql_expr_test:
      - eval_time: 15m
        expr: count by (alertname, severity, level, certificate) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="CampanileClockOff", severity="warning"}', value: 1 }
          - { labels: '{alertname="CampanileCertificateEnds", severity="warning", certificate="clients"}', value: 1 }
          - { labels: '{alertname="CampanileAuditLogFailed", severity="critical"}', value: 1 }
          - { labels: '{alertname="CampanileAuditRecordsMissed", severity="warning"}', value: 1 }
          - { labels: '{alertname="CampanileIncidentOpen", severity="critical", level="I"}', value: 1 }
          - { labels: '{alertname="CampanileIncidentOpen", severity="warning", level="IV"}', value: 1 }
