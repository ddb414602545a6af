# The workload of `npm run demo -- recording`. All tasks are functions, so they spawn no processes.
# The demo submits the cron schedule once, and the other tasks round-robin.
version: 1
tasks:
  - id: pulse
    schedule: { cron: '*/5 * * * * *', timeZone: Europe/Berlin, misfire: run-once, overlap: skip }
    run: { function: summarise, input: { numbers: [1] } }

  - id: total
    schedule: now
    run: { function: summarise, input: { numbers: [3, 5, 8] } }

  - id: slow-total
    description: Runs long enough to be in flight when its node is killed.
    schedule: now
    run: { function: summariseSlowly, input: { numbers: [13, 21], waitMs: 2000 } }

  - id: broken-total
    description: Throws because it has no input, and is retried.
    schedule: { delay: 500ms }
    run: { function: summarise }
    retry: { maxAttempts: 2, initial: 200ms, max: 1s }

  - id: two-totals
    schedule: now
    steps:
      - id: first
        run: { function: summarise, input: { numbers: [1, 2] } }
      - id: second
        after: first
        run: { function: summarise, input: { numbers: [3, 4] } }
