version: 1
tasks:
  - {
      id: command,
      schedule: now,
      lease: 1m,
      run:
        {
          shell: 'echo "$GREETING $ORRERY_TASK $ORRERY_EXECUTION_ID $ORRERY_ATTEMPT $ORRERY_NOMINAL_MS ${ORRERY_SINK_URL:+sink} ${ORRERY_FENCING_TOKEN:+token}"',
        },
    }
  - {
      id: script,
      schedule: now,
      lease: 1m,
      run: { script: { interpreter: js, args: ['3'], source: 'console.log(`page ${process.argv[2]}`)' } },
    }
  - {
      id: request,
      schedule: now,
      lease: 1m,
      run: { http: { url: 'service://billing/charges', json: { order: 17 }, headers: { x-team: accounting } } },
    }
  - {
      id: function,
      schedule: now,
      lease: 1m,
      route: { queue: video, labels: [region] },
      run: { function: told, input: { a: [1] } },
    }
  - { id: thread, schedule: now, lease: 1m, run: { function: square, input: 9 } }
  - {
      id: versioned,
      schedule: now,
      lease: 1m,
      dedupeKey: k,
      run: { function: told, input: 21 },
      rollout: { versions: [{ name: v2, run: { function: double }, weight: 100 }] },
    }
  - {
      id: fails,
      schedule: now,
      lease: 1m,
      retry: { maxAttempts: 5, initial: 10ms, never: [64] },
      run: { shell: 'exit $((62 + ORRERY_ATTEMPT))' },
    }
  - { id: later, schedule: { delay: 1d }, run: { shell: 'true' } }
  - { id: yearly, schedule: { cron: '0 0 9 1 1 * 2901-2903', timeZone: Etc/GMT-9 }, lease: 1m, run: { shell: 'true' } }
  - id: flow
    schedule: now
    steps:
      - { id: shops, lease: 1m, run: { shell: 'printf "%s\n" Berlin Wien' } }
      - {
          id: counts,
          after: shops,
          forEach: { of: shops, atOnce: 1 },
          lease: 1m,
          run: { shell: 'echo "$ORRERY_ELEMENT has 20"' },
        }
      - { id: review, after: shops, if: { step: shops, contains: Graz }, run: { shell: 'true' } }
      - {
          id: stock,
          after: [counts, review],
          when: not-failed,
          lease: 1m,
          run: { shell: 'echo $ORRERY_RESULT_COUNTS $ORRERY_STATE_REVIEW' },
        }
  - id: saga
    schedule: now
    steps:
      - {
          id: flight,
          lease: 1m,
          run: { shell: 'echo 12A' },
          undo: { lease: 1m, run: { shell: 'echo "$ORRERY_RESULT_FLIGHT" > undone' } },
        }
      - { id: pay, after: flight, lease: 1m, retry: { maxAttempts: 1 }, run: { shell: 'exit 3' } }
      - { id: travel, after: pay, run: { shell: 'true' } }
