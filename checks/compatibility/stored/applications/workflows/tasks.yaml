# What the stored clusters were given, at 2026-12-01T10:40Z. They are opened at 12:05 of that day.
version: 1
tasks:
  - {
      id: done,
      schedule: now,
      lease: 30s,
      priority: 8,
      description: 'Grüße 🌍',
      run: { function: echo, input: { text: 'Grüße 🌍', list: [1, 2.5, null, true] } },
    }
  - { id: command, schedule: now, lease: 30s, run: { shell: 'echo written' } }
  - {
      id: failed,
      schedule: now,
      lease: 30s,
      retry: { maxAttempts: 2, initial: 10ms },
      run: { function: decline, input: 17 },
    }
  - { id: cancelled, schedule: { delay: 30m }, run: { function: echo, input: 0 } }
  - { id: keyed, schedule: now, lease: 30s, dedupeKey: k1, run: { function: echo, input: 1 } }
  - { id: keyed-long, schedule: now, lease: 30s, dedupeKey: k2, dedupeFor: 1d, run: { function: echo, input: 2 } }
  - { id: keyed-short, schedule: now, lease: 30s, dedupeKey: k3, dedupeFor: 30m, run: { function: echo, input: 3 } }
  - { id: sharded, schedule: now, lease: 30s, shards: 2, run: { function: echo, input: part } }
  - {
      id: breaks,
      schedule: now,
      lease: 30s,
      limit: { key: host, breaker: { failures: 1, pause: 1h } },
      retry: { maxAttempts: 1 },
      run: { function: decline },
    }
  - id: versioned
    schedule: now
    lease: 30s
    attributes: { region: eu }
    run: { function: stable }
    rollout: { stable: v1, versions: [{ name: v2, run: { function: next }, when: { region: eu } }] }

  - { id: soon, schedule: { delay: 1h }, lease: 30s, run: { function: echo, input: soon } }
  - { id: far, schedule: { delay: 300d }, run: { function: echo, input: far } }
  - {
      id: retrying,
      schedule: now,
      lease: 30s,
      retry: { initial: 1h, max: 1h, jitterPercent: 0 },
      run: { function: second, input: again },
    }
  - { id: routed, schedule: now, lease: 30s, route: { labels: [gpu] }, run: { function: echo, input: routed } }
  - { id: paging, schedule: now, timeout: 1d, retry: { maxAttempts: 100, max: 1s }, run: { function: paging } }
  - {
      id: limited-1,
      schedule: now,
      timeout: 1d,
      retry: { maxAttempts: 100, max: 1s },
      limit: { key: crm, atOnce: 1 },
      run: { function: gated, input: 1 },
    }
  - {
      id: limited-2,
      schedule: now,
      timeout: 1d,
      retry: { maxAttempts: 100, max: 1s },
      limit: { key: crm, atOnce: 1 },
      run: { function: gated, input: 2 },
    }
  - {
      id: limited-3,
      schedule: now,
      timeout: 1d,
      retry: { maxAttempts: 100, max: 1s },
      limit: { key: crm, atOnce: 1 },
      run: { function: gated, input: 3 },
    }

  - id: flow
    schedule: now
    steps:
      - { id: list, lease: 30s, run: { function: echo, input: { names: [a, b, c] } } }
      - {
          id: each,
          after: list,
          forEach: { of: list, path: names, atOnce: 1 },
          timeout: 1d,
          retry: { maxAttempts: 100, max: 1s },
          run: { function: element },
        }
      - { id: never, after: list, if: { step: list, path: names.length, above: 5 }, run: { function: echo } }
      - id: inner
        after: list
        steps:
          - { id: one, lease: 30s, run: { function: echo, input: first } }
          - {
              id: two,
              after: one,
              timeout: 1d,
              retry: { maxAttempts: 100, max: 1s },
              run: { function: gated, input: second },
            }
      - { id: last, after: [each, inner], lease: 30s, run: { function: gather } }
  - id: saga
    schedule: now
    steps:
      - {
          id: reserve,
          lease: 30s,
          run: { function: echo, input: seat-12A },
          undo: { lease: 30s, run: { function: gather } },
        }
      - {
          id: pay,
          after: reserve,
          timeout: 1d,
          retry: { maxAttempts: 100, max: 1s, never: [Declined] },
          run: { function: gatedDecline },
        }
  - id: undoing
    schedule: now
    steps:
      - {
          id: flight,
          lease: 30s,
          run: { function: echo, input: seat-3C },
          undo: { timeout: 1d, retry: { maxAttempts: 100, max: 1s }, run: { function: gatedGather } },
        }
      - {
          id: hotel,
          after: flight,
          lease: 30s,
          run: { function: echo, input: room-4 },
          undo: { lease: 30s, run: { function: gather } },
        }
      - { id: pay, after: hotel, lease: 30s, retry: { maxAttempts: 1 }, run: { function: decline } }

  - {
      id: hourly,
      schedule: { cron: '0 * * * *', misfire: run-all, overlap: allow },
      lease: 30s,
      run: { function: echo, input: tick },
    }
  - { id: paused, schedule: { cron: '35 * * * *', misfire: run-all }, run: { function: echo, input: paused } }
  - { id: removed, schedule: { cron: '15 * * * *' }, run: { function: echo, input: removed } }
  - {
      id: nightly,
      schedule: { cron: ['30 2 * * *', '0 4 L * *'], timeZone: Asia/Tokyo, except: [SAT, SUN, 12-03], jitter: 1m },
      run: { function: echo, input: night },
    }
