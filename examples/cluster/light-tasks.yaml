# The load of `npm run demo:recording`: functions, which start no process. Schedules are submitted once, the rest in turn.
version: 1
tasks:
  - id: pulse
    schedule: { cron: '*/5 * * * * *', timeZone: Europe/Berlin, misfire: run-once, overlap: skip }
    run: { function: summarise, input: { numbers: [1] } }

  - id: total
    schedule: now
    run: { function: summarise, input: { numbers: [3, 5, 8] } }

  - id: slow-total
    description: Long enough to be under way when its node is killed.
    schedule: now
    run: { function: summariseSlowly, input: { numbers: [13, 21], waitMs: 2000 } }

  - id: broken-total
    description: Throws for want of its input, and is tried again.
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
