# Run with "promtool test rules alerts.test.yaml". Each test lists exactly the alerts that fire.
rule_files: [alerts.yaml]
tests:
  - name: no alert fires for a low failure rate, or in a cluster that never had a dispatcher
    interval: 1m
    input_series:
      - { series: 'up{job="orrery",instance="n1"}', values: 1x20 }
      - { series: 'orrery_serving{job="orrery",instance="n1"}', values: 1x20 }
      - { series: 'orrery_attempts_total{job="orrery",instance="n1",outcome="succeeded"}', values: 0+100x20 }
      - { series: 'orrery_attempts_total{job="orrery",instance="n1",outcome="failed"}', values: 0+5x20 }
      - { series: 'orrery_dispatcher{job="orrery",instance="n1"}', values: 0x20 }
      - { series: 'orrery_certificate_expiry_timestamp_seconds{job="orrery",instance="n1"}', values: 9000000x20 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - name: one disk is nearly full, and another has no room for snapshots
    interval: 1m
    input_series:
      - { series: 'orrery_disk_size_bytes{job="orrery",instance="n1"}', values: 100x20 }
      - { series: 'orrery_disk_free_bytes{job="orrery",instance="n1"}', values: 19x20 }
      - { series: 'orrery_disk_size_bytes{job="orrery",instance="n2"}', values: 100x20 }
      - { series: 'orrery_disk_free_bytes{job="orrery",instance="n2"}', values: 50x20 }
      - { series: 'orrery_store_used_bytes{job="orrery",instance="n2"}', values: 30x20 }
      - { series: 'orrery_disk_size_bytes{job="orrery",instance="n3"}', values: 100x20 }
      - { series: 'orrery_disk_free_bytes{job="orrery",instance="n3"}', values: 61x20 }
      - { series: 'orrery_store_used_bytes{job="orrery",instance="n3"}', values: 30x20 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="OrreryDiskFillsUp"}', value: 2 }
  - name: one node is down
    interval: 1m
    input_series:
      - { series: 'up{job="orrery",instance="n1"}', values: 1x20 }
      - { series: 'orrery_serving{job="orrery",instance="n1"}', values: 1x20 }
      - { series: 'up{job="orrery",instance="n2"}', values: 0x20 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="OrreryNodeDown"}', value: 1 }
  - name: a lost quorum suppresses the node and dispatcher alerts
    interval: 1m
    input_series:
      - { series: 'up{job="orrery",instance="n1"}', values: 1x20 }
      - { series: 'orrery_serving{job="orrery",instance="n1"}', values: 0x20 }
      - { series: 'orrery_dispatcher{job="orrery",instance="n1"}', values: 1 0x19 }
      - { series: 'orrery_worker_leases_lost_total{job="orrery",instance="n1"}', values: 0+1x20 }
      - { series: 'up{job="orrery",instance="n2"}', values: 0x20 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="OrreryClusterDown"}', value: 1 }
  - name: all nodes are down
    interval: 1m
    input_series:
      - { series: 'up{job="orrery",instance="n1"}', values: 0x20 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="OrreryClusterDown"}', value: 1 }
  - name: no node takes over as dispatcher
    interval: 1m
    input_series:
      - { series: 'up{job="orrery",instance="n1"}', values: 1x20 }
      - { series: 'orrery_serving{job="orrery",instance="n1"}', values: 1x20 }
      - { series: 'orrery_dispatcher{job="orrery",instance="n1"}', values: 1 0x19 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="OrreryNoDispatcher"}', value: 1 }
  - name: tasks fail
    interval: 1m
    input_series:
      - { series: 'up{job="orrery",instance="n1"}', values: 1x20 }
      - { series: 'orrery_serving{job="orrery",instance="n1"}', values: 1x20 }
      - { series: 'orrery_attempts_total{job="orrery",instance="n1",outcome="succeeded"}', values: 0+100x20 }
      - { series: 'orrery_attempts_total{job="orrery",instance="n1",outcome="failed"}', values: 0+20x20 }
      - { series: 'orrery_executions_failed_total{job="orrery",instance="n1"}', values: 0x15 1x5 }
      - { series: 'orrery_executions_taken_back_total{job="orrery",instance="n1"}', values: 0x15 1x5 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="OrreryWorkerLost"}', value: 1 }
          - { labels: '{alertname="OrreryAttemptsFail"}', value: 1 }
          - { labels: '{alertname="OrreryTaskFailed"}', value: 1 }
  - name: a node stalls repeatedly
    interval: 1m
    input_series:
      - { series: 'up{job="orrery",instance="n1"}', values: 1x20 }
      - { series: 'orrery_serving{job="orrery",instance="n1"}', values: 1x20 }
      - { series: 'orrery_raft_elections_won_total{job="orrery",instance="n1"}', values: 0+1x20 }
      - { series: 'orrery_worker_leases_lost_total{job="orrery",instance="n1"}', values: 0+1x20 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="OrreryLeaderFlaps"}', value: 1 }
          - { labels: '{alertname="OrreryWorkerLosesLeases"}', value: 1 }
  - name: a tick is missing
    interval: 1m
    input_series:
      - { series: 'up{job="orrery",instance="n1"}', values: 1x20 }
      - { series: 'orrery_serving{job="orrery",instance="n1"}', values: 1x20 }
      - { series: 'orrery_ticks_unaccounted_total{job="orrery",instance="n1"}', values: 0 1x19 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="OrreryTicksUnaccounted"}', value: 1 }
  - name: a certificate is about to expire
    interval: 1m
    input_series:
      - { series: 'up{job="orrery",instance="n1"}', values: 1x20 }
      - { series: 'orrery_serving{job="orrery",instance="n1"}', values: 1x20 }
      - { series: 'orrery_certificate_expiry_timestamp_seconds{job="orrery",instance="n1"}', values: 86400x20 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="OrreryCertificateEnds"}', value: 1 }
  - name: attempts fail and a circuit breaker is open
    interval: 1m
    input_series:
      - { series: 'orrery_attempts_total{job="orrery",instance="n1",outcome="failed"}', values: 0+2x20 }
      - { series: 'orrery_breakers_open{job="orrery",instance="n1"}', values: 1x20 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="OrreryBreakerOpen"}', value: 1 }
          - { labels: '{alertname="OrreryAttemptsFail"}', value: 1 }
  - name: a daily schedule has had no success for 26 hours, also after a restart, but weekly and paused ones are quiet
    interval: 1h
    input_series:
      - {
          series: 'orrery_task_last_success_timestamp_seconds{job="orrery",instance="n1",task="daily"}',
          values: 0x24 _ 0x2,
        }
      - {
          series: 'orrery_schedule_success_due_timestamp_seconds{job="orrery",instance="n1",task="daily"}',
          values: 86400x24 _ 86400x2,
        }
      - {
          series: 'orrery_task_last_success_timestamp_seconds{job="orrery",instance="n1",task="recovered"}',
          values: 0x24 90000x2,
        }
      - {
          series: 'orrery_schedule_success_due_timestamp_seconds{job="orrery",instance="n1",task="recovered"}',
          values: 86400x24 172800x2,
        }
      - { series: 'orrery_task_last_success_timestamp_seconds{job="orrery",instance="n1",task="weekly"}', values: 0x27 }
      - {
          series: 'orrery_schedule_success_due_timestamp_seconds{job="orrery",instance="n1",task="weekly"}',
          values: 604800x27,
        }
      - { series: 'orrery_task_last_success_timestamp_seconds{job="orrery",instance="n1",task="paused"}', values: 0x27 }
    promql_expr_test:
      - expr: count by (alertname, task) (ALERTS{alertstate="firing"})
        eval_time: 26h
        exp_samples: []
      - expr: count by (alertname, task) (ALERTS{alertstate="firing"})
        eval_time: 27h
        exp_samples:
          - { labels: '{alertname="OrreryNoSuccessFor26Hours",task="daily"}', value: 1 }
  - name: an archive stalls, and then has a gap that no peer fills
    interval: 1m
    input_series:
      - { series: 'orrery_archive_stalled{job="orrery",instance="n1"}', values: 1x5 0x30 }
      - { series: 'orrery_archive_last_gap_timestamp_seconds{job="orrery",instance="n1"}', values: 0x5 240x30 }
      - { series: 'orrery_archive_last_gap_timestamp_seconds{job="orrery",instance="n2"}', values: 0x5 240x3 0x27 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - { labels: '{alertname="OrreryArchiveStalled"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="OrreryArchiveGap"}', value: 1 }
  - name: a backlog fills a Raft store and a gossip store, and is drained
    interval: 1m
    input_series:
      - { series: 'orrery_store_used_bytes{job="orrery",instance="n1"}', values: 55x9 75x9 101 98 100 97 100x5 50x5 }
      - { series: 'orrery_store_capacity_bytes{job="orrery",instance="n1"}', values: 100x35 }
      - {
          series: 'orrery_store_used_registers{job="orrery-gossip",instance="n1"}',
          values: 55x9 75x9 101 98 100 97 100x5 50x5,
        }
      - { series: 'orrery_store_capacity_registers{job="orrery-gossip",instance="n1"}', values: 100x35 }
      - { series: 'orrery_backlog_age_seconds{job="orrery",instance="n1"}', values: 0+60x29 0x5 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="OrreryStoreFillsUp"}', value: 2 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 23m
        exp_samples:
          - { labels: '{alertname="OrreryStoreFillsUp"}', value: 2 }
          - { labels: '{alertname="OrreryStoreFull"}', value: 2 }
          - { labels: '{alertname="OrreryBacklogOld"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 33m
        exp_samples: []
