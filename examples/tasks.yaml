# Example tasks. `npm start` simulates them on each coordinator, and `npm run demo -- cluster` runs them on real processes.
# `npm start` runs three seeds of each situation. For more, run `npm start -- --seeds 1..20`.
#
# Each command calls $EFFECT to record its side effect (see examples/cluster/n1.yaml). A run may have several attempts on
# different nodes, but the sink applies its effect only once. `simulate` describes how the task behaves in the simulator,
# which does not run commands.
version: 1
tasks:
  - id: heartbeat
    description: Every two seconds. If the previous run is still going, the tick is recorded as skipped.
    schedule: { cron: '*/2 * * * * *', misfire: run-once, misfireGrace: 1s, overlap: skip }
    run: { shell: $EFFECT }
    retry: { maxAttempts: 10, initial: 200ms, max: 1s }
    timeout: 10s
    lease: 1500ms
    simulate: { duration: 50ms, maxDuration: 400ms }

  - id: exchange-rates
    description: Every five seconds, New York time. Missed ticks are run one by one.
    schedule: { cron: '3/5 * * * * *', timeZone: America/New_York, misfire: run-all, misfireGrace: 0s, overlap: allow }
    run: { shell: 'sleep 0.2 && $EFFECT' }
    retry: { maxAttempts: 10, initial: 200ms, max: 1s }
    timeout: 10s
    lease: 1500ms
    simulate: { duration: 200ms, maxDuration: 900ms }

  - id: nightly-report
    description: Weekdays at 02:30 in Berlin, or at 03:00 if daylight saving time skips 02:30.
    schedule: { cron: '0 30 2 * * MON-FRI', timeZone: Europe/Berlin }
    run: { shell: $EFFECT }

  - id: welcome-mail
    schedule: now
    run: { shell: $EFFECT }
    lease: 1500ms

  - id: reminder
    schedule: { delay: 3s }
    run: { shell: $EFFECT }
    lease: 1500ms

  - id: monthly-total
    description: Calls a function from the module that the workers have loaded.
    schedule: now
    run: { function: summarise, input: { numbers: [3, 5, 8, 13] } }
    lease: 1500ms

  # These tasks record their effect first and then keep working. If a node dies in that time, another node retries the run,
  # and the sink reports that the effect has already been applied.
  - id: import-north
    schedule: now
    run: { shell: '$EFFECT && sleep 5' }
    retry: { maxAttempts: 10, initial: 200ms, max: 1s }
    timeout: 20s
    lease: 1500ms
    simulate: { duration: 2s, maxDuration: 6s }
  - id: import-east
    schedule: now
    run: { shell: '$EFFECT && sleep 5' }
    retry: { maxAttempts: 10, initial: 200ms, max: 1s }
    timeout: 20s
    lease: 1500ms
    simulate: { duration: 2s, maxDuration: 6s }
  - id: import-south
    schedule: now
    run: { shell: '$EFFECT && sleep 5' }
    retry: { maxAttempts: 10, initial: 200ms, max: 1s }
    timeout: 20s
    lease: 1500ms
    simulate: { duration: 2s, maxDuration: 6s }
  - id: import-west
    schedule: now
    run: { shell: '$EFFECT && sleep 5' }
    retry: { maxAttempts: 10, initial: 200ms, max: 1s }
    timeout: 20s
    lease: 1500ms
    simulate: { duration: 2s, maxDuration: 6s }

  - id: slow-printer
    description: The first attempt times out, which also kills its child processes.
    schedule: now
    run: { shell: 'test "$ORRERY_ATTEMPT" -ge 2 || sleep 60; $EFFECT' }
    retry: { maxAttempts: 10, initial: 200ms, max: 1s }
    timeout: 3s
    lease: 1500ms
    simulate: { duration: 500ms, maxDuration: 4s }

  - id: flaky-partner
    description: Fails twice, then succeeds. Retries use exponential backoff with jitter.
    schedule: now
    run: { shell: 'test "$ORRERY_ATTEMPT" -ge 3 || { echo "503 from the partner" >&2; exit 1; }; $EFFECT' }
    retry: { maxAttempts: 10, initial: 300ms, max: 5s, multiplier: 2, jitterPercent: 30 }
    lease: 1500ms
    simulate: { duration: 100ms, failFirst: 2 }

  - id: closed-account
    description: Never succeeds and has no effect. It ends as FAILED after its last attempt.
    schedule: now
    run: { shell: 'echo "no such account" >&2; exit 2' }
    retry: { maxAttempts: 3, initial: 200ms, max: 1s }
    lease: 1500ms
    simulate: { duration: 50ms, exitCode: 2, effect: false }

  - id: invoice
    description: Submitting it again creates no second run, because the key is the same.
    schedule: now
    run: { shell: $EFFECT }
    dedupeKey: invoice-2026-11
    lease: 1500ms
