# Rules for Prometheus. Each cluster is one job, whose name begins with "orrery". While a whole cluster is down, the rules
# on its nodes and its dispatcher keep quiet.
groups:
  - name: orrery
    rules:
      - alert: OrreryClusterDown
        expr: >-
          max by (job) (orrery_serving or 0 * up{job=~"orrery.*"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No node serves. "orrery status" names the members that are missing.
      - alert: OrreryNodeDown
        expr: >-
          (up{job=~"orrery.*"} == 0 or orrery_serving == 0)
          and on (job) max by (job) (orrery_serving) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: This node does not serve, and the others do its work. Its log and /health/ready say why.
      - alert: OrreryNoDispatcher
        expr: >-
          max by (job) (orrery_dispatcher) == 0
          and max by (job) (orrery_serving) == 1
          and max by (job) (max_over_time(orrery_dispatcher[14d])) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Nobody gives work out. Look for "actor-failed" in the logs, and whether the coordinator answers.
      - alert: OrreryTicksUnaccounted
        expr: >-
          sum by (job) (increase(orrery_ticks_unaccounted_total[1h])) > 0
        labels: { severity: critical }
        annotations:
          summary: A tick of a schedule has no outcome. Keep the journals; "orrery schedule backfill" runs it.
      - alert: OrreryTaskFailed
        expr: >-
          sum by (job) (increase(orrery_executions_failed_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: A task has used up its attempts. "orrery task list --state failed" has the reason.
      - alert: OrreryWorkerLost
        expr: >-
          sum by (job) (increase(orrery_executions_taken_back_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: A worker was lost at work. "orrery task list --state failed" has the tasks that had no attempt left.
      - alert: OrreryAttemptsFail
        expr: >-
          sum by (job) (rate(orrery_attempts_total{outcome=~"failed|timed-out|lost"}[5m]))
          > 0.1 * sum by (job) (rate(orrery_attempts_total[5m]))
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: More than a tenth of the attempts fail. The logs have each as "attempt-failed".
      - alert: OrreryBreakerOpen
        expr: >-
          max by (job) (orrery_breakers_open) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Tasks wait behind a circuit breaker, since what they reach keeps failing. "orrery status" names it.
      - alert: OrreryLeaderFlaps
        expr: >-
          sum by (job) (increase(orrery_raft_elections_won_total[15m])) > 3
        labels: { severity: warning }
        annotations:
          summary: The leader changes often. Look for a slow disk, or a function that blocks its node.
      - alert: OrreryWorkerLosesLeases
        expr: >-
          increase(orrery_worker_leases_lost_total[15m]) > 2
          and on (job, instance) orrery_serving == 1
        labels: { severity: warning }
        annotations:
          summary: Work of this node is given to others again and again. Look at the delay of its event loop.
      - alert: OrreryCertificateEnds
        expr: >-
          orrery_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: A certificate ends within two weeks. "orrery certificates" makes new ones.
