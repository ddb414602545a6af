# Every field and form of a file of definitions. It is read, never submitted.
version: 1
namespace: acme
days:
  holidays: [01-01, 2024-04-01, 12-24..12-26]
  weekend: SAT-SUN
tasks:
  - id: cron
    description: all that a task may say
    schedule:
      cron: '30 2 * * *'
      timeZone: Europe/Berlin
      start: 2024-03-29T06:00
      end: 2024-12-31
      jitter: 30s
      only: [MON-FRI, weekend]
      except: holidays
      skippedTimes: before
      repeatedTimes: second
      misfire: run-all
      misfireGrace: 10s
      misfireWindow: 1h
      overlap: queue-one
    run: { function: report, input: { a: [1, null] } }
    retry:
      {
        maxAttempts: 8,
        initial: 250ms,
        max: 10m,
        multiplier: 3,
        jitterPercent: 10,
        never: [4xx, 64],
        later: 429,
        atOnce: [ECONNRESET],
      }
    timeout: 2h
    heartbeat: 30s
    lease: 5s
    simulate: { duration: 1s, maxDuration: 2s, exitCode: 0, failFirst: 1, effect: false }
    attributes: { customer: c17, region: eu }
    priority: 9
    limit:
      {
        key: crm,
        atOnce: 3,
        starts: 100,
        per: 1m,
        breaker: { failures: 5, pause: 30s },
        retryBudget: { percent: 20, floor: 10, per: 1m },
      }
    route: { labels: [gpu, region=eu], queue: video, node: n1, shard: customer-7 }
    rollout:
      name: reports
      stable: v1
      versions:
        - {
            name: v2,
            run: { function: reportV2 },
            when: { region: [eu, uk], customer: c17 },
            simulate: { duration: 1s },
          }
        - { name: v3, run: { shell: 'true' }, weight: 10, hash: { of: customer, from: 0, to: 9 } }
      rollBack: { window: 20, failures: 3, slow: 5, slowerThan: 2s }
  - {
      id: list,
      schedule: { cron: ['0 0 L * *', '0 9 * * FRI#2', '0 6 15W * *'], misfire: skip, overlap: allow, only: MON-SUN },
      run: { shell: 'true' },
    }
  - {
      id: last,
      schedule: { cron: ['0 0 L-3 * *', '0 1 LW * *', '0 2 * * FRIL'], misfire: run-once, overlap: replace },
      run: { shell: 'true' },
    }
  - { id: both, schedule: { cron: '0 22-2/2 13 * +FRI', overlap: cancel-running }, run: { shell: 'true' } }
  - { id: years, schedule: { cron: '15 0 9 29 NOV-FEB * 2027-2029', overlap: skip }, run: { shell: 'true' } }
  - {
      id: daily,
      schedule: { cron: '@daily', timeZone: America/New_York, except: [weekend, 04-02] },
      run: { shell: 'true' },
      shards: 4,
    }
  - {
      id: after,
      schedule: { cron: '30 2 * * SUN', timeZone: Europe/Berlin, skippedTimes: after, repeatedTimes: first },
      run: { shell: 'true' },
      shards: { count: 4, atOnce: 2 },
    }
  - {
      id: autumn,
      schedule: { cron: '30 2 27,31 3,10 *', timeZone: Europe/Berlin, skippedTimes: skip, repeatedTimes: both },
      run: { shell: 'true' },
      broadcast: true,
    }
  - { id: crontab, schedule: { crontab: '0 4 */2 * 1' }, run: { shell: 'true' }, broadcast: { atOnce: 2, grace: 10s } }
  - {
      id: every,
      schedule: { every: 90m },
      run: { shell: 'true' },
      limit: { atOnce: 1, breaker: {}, retryBudget: {} },
      route: {},
    }
  - { id: at, schedule: { at: [2024-12-24T18:00, 2024-12-31T23:59Z], timeZone: Europe/Berlin }, run: { shell: 'true' } }
  - {
      id: at-once,
      schedule: { at: '2024-12-24T18:00+01:00' },
      run: { shell: 'true' },
      rollout: { versions: { name: v2, run: { shell: 'true' }, weight: 1 }, rollBack: never },
    }
  - {
      id: delay,
      schedule: { delay: 1d },
      dedupeKey: disk-full,
      dedupeFor: 10m,
      run: { http: 'https://example.org/health' },
    }
  - {
      id: json,
      schedule: now,
      run:
        {
          http:
            {
              url: 'service://billing/charges',
              balance: hash,
              hashKey: c7,
              json: { order: 17 },
              headers: { x-team: a },
              done: [2xx, 409],
            },
        },
    }
  - {
      id: body,
      schedule: now,
      run: { http: { url: 'service://billing/notes', balance: least-loaded, method: PUT, body: text, done: 204 } },
    }
  - { id: script, schedule: now, run: { script: { interpreter: js, source: 'console.log(1)', args: ['3'] } } }
  - {
      id: grpc,
      schedule: now,
      run:
        {
          grpc:
            {
              target: 'grpcs://example.org:443',
              method: shop.Billing/Charge,
              request: { id: 17 },
              metadata: { x-team: a },
              done: ALREADY_EXISTS,
            },
        },
    }
  - id: statuses
    schedule: now
    run:
      grpc:
        target: grpc://127.0.0.1:7300
        method: shop.Billing/Charge
        done:
          [
            OK,
            CANCELLED,
            UNKNOWN,
            INVALID_ARGUMENT,
            DEADLINE_EXCEEDED,
            NOT_FOUND,
            PERMISSION_DENIED,
            RESOURCE_EXHAUSTED,
            FAILED_PRECONDITION,
            ABORTED,
            OUT_OF_RANGE,
            UNIMPLEMENTED,
            INTERNAL,
            UNAVAILABLE,
            DATA_LOSS,
            UNAUTHENTICATED,
          ]
  - { id: get, schedule: now, run: { http: { url: 'service://billing/a', balance: round-robin, method: GET } } }
  - { id: head, schedule: now, run: { http: { url: 'service://billing/a', balance: round-robin, method: HEAD } } }
  - { id: post, schedule: now, run: { http: { url: 'service://billing/a', balance: round-robin, method: POST } } }
  - { id: patch, schedule: now, run: { http: { url: 'service://billing/a', balance: round-robin, method: PATCH } } }
  - { id: delete, schedule: now, run: { http: { url: 'service://billing/a', balance: round-robin, method: DELETE } } }
  - id: workflow
    schedule: now
    timeout: 30d
    steps:
      - id: first
        run: { shell: 'true' }
        route: { labels: [gpu], queue: video, node: n1, shard: s }
        retry: { maxAttempts: 2 }
        timeout: 1m
        heartbeat: 10s
        lease: 5s
        simulate: { duration: 1s }
        undo:
          {
            run: { shell: 'true' },
            retry: { maxAttempts: 20 },
            timeout: 1m,
            heartbeat: 10s,
            lease: 5s,
            simulate: { duration: 1s },
          }
      - {
          id: one,
          after: first,
          when: succeeded,
          if: { step: first, path: rows.0.price, above: 100 },
          run: { shell: 'true' },
        }
      - {
          id: all,
          after: [first],
          if: [{ step: first, equals: 1 }, { step: first, notEquals: 2 }, { step: first, in: [1, a] }],
          run: { shell: 'true' },
        }
      - {
          id: any,
          after: first,
          if: { any: [{ step: first, below: 1 }, { step: first, contains: a }, { step: first, exists: true }] },
          run: { shell: 'true' },
        }
      - { id: join, after: [one, all, any], when: not-failed, forEach: [Berlin, Wien], run: { shell: 'true' } }
      - { id: alert, after: join, when: failed, broadcast: { atOnce: 1, grace: 5s }, run: { shell: 'true' } }
      - { id: tidy, after: join, when: always, shards: { count: 2, atOnce: 1 }, run: { shell: 'true' } }
      - { id: path, after: first, forEach: { of: first, path: orders, atOnce: 2 }, run: { shell: 'true' } }
      - { id: inner, after: first, forEach: first, timeout: 10m, steps: [{ id: fetch, run: { shell: 'true' } }] }
      - { id: planned, after: first, plannedBy: first, steps: [{ id: copy, run: { shell: 'true' } }] }
