# Prometheus alert rules. Scrape each cluster as one job, with a name that starts with "orrery".
# While a whole cluster is down, the alerts for its nodes and its dispatcher are suppressed.
groups:
  - name: orrery
    rules:
      - alert: OrreryClusterDown
        expr: >-
          max by (job) (orrery_serving or 0 * up{job=~"orrery.*"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No node is serving. Run "orrery status" to see which members are unreachable.
      - alert: OrreryNodeDown
        expr: >-
          (up{job=~"orrery.*"} == 0 or orrery_serving == 0)
          and on (job) max by (job) (orrery_serving) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: This node is not serving, but the cluster is. Check its log and /health/ready for the reason.
      - alert: OrreryNoDispatcher
        expr: >-
          max by (job) (orrery_dispatcher) == 0
          and max by (job) (orrery_serving) == 1
          and max by (job) (max_over_time(orrery_dispatcher[14d])) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No node is assigning runs. Search the logs for "actor-failed", and check that the coordinator responds.
      # Finished runs alone take up to half of the store.
      - alert: OrreryStoreFillsUp
        expr: >-
          max by (job) (orrery_store_used_bytes / orrery_store_capacity_bytes
          or orrery_store_used_registers / orrery_store_capacity_registers) >= 0.7
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The store is over 70% full. Add workers or cancel runs. Run "orrery status" to see how to raise the capacity.
      # A full store that is being drained stays just below 100%.
      - alert: OrreryStoreFull
        expr: >-
          max by (job) (orrery_store_used_bytes / orrery_store_capacity_bytes
          or orrery_store_used_registers / orrery_store_capacity_registers) >= 0.95
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The store refuses new runs, or is about to. Add workers, cancel runs or raise the capacity.
      # A snapshot of the store is written before the previous one is deleted.
      - alert: OrreryDiskFillsUp
        expr: >-
          orrery_disk_free_bytes < 0.2 * orrery_disk_size_bytes
          or orrery_disk_free_bytes < 2 * orrery_store_used_bytes
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: This node's disk is nearly full, and the node halts when it is. Free some space, or enlarge the disk.
      - alert: OrreryBacklogOld
        expr: >-
          max by (job) (orrery_backlog_age_seconds) > 15 * 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A due run has waited for over 15 minutes. Add workers, and check for paused tasks, limits and missing handlers.
      - alert: OrreryTicksUnaccounted
        expr: >-
          sum by (job) (increase(orrery_ticks_unaccounted_total[1h])) > 0
        labels: { severity: critical }
        annotations:
          summary: A scheduled tick has no recorded outcome. Save the journals, and run it with "orrery schedule backfill".
      - alert: OrreryTaskFailed
        expr: >-
          sum by (job) (increase(orrery_executions_failed_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: A run failed on its last attempt. Run "orrery task list --state failed" to see the reason.
      # The second condition keeps weekly and paused schedules quiet: a run must have been due for two hours.
      - alert: OrreryNoSuccessFor26Hours
        expr: >-
          time() - max by (job, task) (orrery_task_last_success_timestamp_seconds) > 26 * 3600
          and time() - max by (job, task) (orrery_schedule_success_due_timestamp_seconds) > 2 * 3600
        labels: { severity: critical }
        annotations:
          summary: The schedule {{ $labels.task }} has had no success for 26 hours. Run "orrery schedule show" and "orrery task logs".
      - alert: OrreryWorkerLost
        expr: >-
          sum by (job) (increase(orrery_executions_taken_back_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: A worker was lost during an attempt. Run "orrery task list --state failed" to find runs with no retry left.
      - alert: OrreryAttemptsFail
        expr: >-
          sum by (job) (rate(orrery_attempts_total{outcome=~"failed|timed-out|lost"}[5m]))
          > 0.1 * sum by (job) (rate(orrery_attempts_total[5m]))
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: More than 10% of attempts are failing. Search the logs for "attempt-failed".
      - alert: OrreryBreakerOpen
        expr: >-
          max by (job) (orrery_breakers_open) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A circuit breaker is open after repeated failures, so runs are waiting. Run "orrery status" to see its key.
      - alert: OrreryLeaderFlaps
        expr: >-
          sum by (job) (increase(orrery_raft_elections_won_total[15m])) > 3
        labels: { severity: warning }
        annotations:
          summary: The leader is changing frequently. Check for a slow disk, or a task function that blocks the event loop.
      - alert: OrreryWorkerLosesLeases
        expr: >-
          increase(orrery_worker_leases_lost_total[15m]) > 2
          and on (job, instance) orrery_serving == 1
        labels: { severity: warning }
        annotations:
          summary: This worker keeps losing its lease, so its runs are reassigned. Check its event loop delay.
      - alert: OrreryArchiveStalled
        expr: >-
          orrery_archive_stalled == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: This node cannot archive finished runs or logs. Run "orrery status" to see the reason.
      # A new member has a gap until it has copied the history.
      - alert: OrreryArchiveGap
        expr: >-
          orrery_archive_last_gap_timestamp_seconds > 0
          and time() - orrery_archive_last_gap_timestamp_seconds < 2 * 86400
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Some finished runs are missing from the archive. Run "orrery task list" to see the period and the reason.
      - alert: OrreryCertificateEnds
        expr: >-
          orrery_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: A certificate expires within two weeks. Renew it with "orrery certificates".
