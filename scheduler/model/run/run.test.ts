import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { randomStream } from '../../../runtime/random.js';
import { DEFAULT_RETRY, DEFAULT_SIMULATE, type TaskDefinition } from '../task.js';
import { attemptFailed, cancelled, claimed, isTerminal, mayFollow, newRun, succeeded } from './run.js';
import { EXECUTION_STATES, runRecordType, type RunRecord, type Stored } from './records.js';
import { decodeRun } from '../../store/stored-run.js';

const task: TaskDefinition = {
  id: 'task',
  description: '',
  schedule: { kind: 'now' },
  executor: { kind: 'shell', command: 'true' },
  retry: { ...DEFAULT_RETRY, maxAttempts: 3 },
  timeoutMs: 1_000,
  leaseMs: 1_000,
  dedupeKey: '',
  simulate: DEFAULT_SIMULATE,
};
const claim = { worker: 'n1', session: 's', leaseId: 'l', claimedMs: 5 };
const random = randomStream('test');

function read(value: RunRecord): Stored<RunRecord> | undefined {
  const revisions = { createRevision: 1, modRevision: 1, version: 1 };
  return decodeRun({ key: 'e', value, leaseId: '', ...revisions });
}

/** The events of a run. Each throws if the state machine does not allow it. */
const events: Readonly<Record<string, (run: RunRecord, atMs: number) => RunRecord>> = {
  claim: (run) => claimed(run, claim),
  succeed: (run, atMs) => succeeded(run, atMs, 'result'),
  fail: (run, atMs) => attemptFailed(run, 'failed', atMs, 'why', random),
  'time out': (run, atMs) => attemptFailed(run, 'timed-out', atMs, 'why', random),
  lose: (run, atMs) => attemptFailed(run, 'lost', atMs, 'why', random),
  cancel: (run, atMs) => cancelled(run, atMs, 'why'),
};

function fresh(): RunRecord {
  return newRun({ executionId: 'e', task, generation: 0, nominalMs: 0, createdMs: 1, notBeforeMs: 1 });
}

test('any sequence of events follows the state machine and records every attempt', async () => {
  await fc.assert(
    fc.property(fc.array(fc.constantFrom(...Object.keys(events)), { maxLength: 15 }), (names) => {
      let run = fresh();
      names.forEach((name, index) => {
        const before = run;
        const image = JSON.stringify(before);
        try {
          run = events[name]!(before, 10 + index);
        } catch (error) {
          expect(String(error)).toMatch(/invalid transition|has no claim/);
          run = before;
        }
        expect(JSON.stringify(before)).toBe(image);
        expect(run === before || mayFollow(before.state, run.state)).toBe(true);
        expect(runRecordType.check(run, 'execution')).toBeUndefined();
        expect(read(run)?.value).toEqual(run);
        expect(run.claim !== null).toBe(run.state === 'RUNNING');
        expect(run.history.length).toBe(run.attempt - (run.state === 'RUNNING' ? 1 : 0));
        expect(run.attempt).toBeLessThanOrEqual(task.retry.maxAttempts);
      });
    }),
  );
});

test('terminal states are final, and only a retry returns to PENDING', () => {
  const allowed = EXECUTION_STATES.flatMap((from) =>
    EXECUTION_STATES.filter((to) => mayFollow(from, to)).map((to) => `${from} ${to}`),
  );
  expect(allowed).toEqual([
    'PENDING RUNNING',
    'PENDING CANCELLED',
    'RUNNING PENDING',
    'RUNNING SUCCEEDED',
    'RUNNING FAILED',
    'RUNNING CANCELLED',
  ]);
  expect(EXECUTION_STATES.filter(isTerminal)).toEqual(['SUCCEEDED', 'FAILED', 'CANCELLED']);
});

test('a failed attempt is retried after its backoff, and the last one fails the run', () => {
  let run = claimed(fresh(), claim);
  run = attemptFailed(run, 'failed', 100, 'x'.repeat(10_000), random);
  expect(run).toMatchObject({ state: 'PENDING', finishedMs: 0, attempt: 1 });
  expect(run.notBeforeMs).toBeGreaterThanOrEqual(100 + (DEFAULT_RETRY.initialMs * 80) / 100);
  expect(run.notBeforeMs).toBeLessThanOrEqual(100 + DEFAULT_RETRY.initialMs);
  expect(run.history[0]?.detail).toHaveLength(4_500);
  run = attemptFailed(claimed(run, claim), 'lost', 200, '', random);
  run = attemptFailed(claimed(run, claim), 'timed-out', 300, 'slow', random);
  expect(run).toMatchObject({ state: 'FAILED', finishedMs: 300, attempt: 3 });
  expect(run.history.map(({ outcome }) => outcome)).toEqual(['failed', 'lost', 'timed-out']);
});

test('recent attempts keep their output, and all attempts keep their reason', () => {
  const endless = { ...fresh(), task: { ...task, retry: { ...DEFAULT_RETRY, maxAttempts: 100 } } };
  let run: RunRecord = endless;
  for (let attempt = 1; attempt <= 100; attempt++) {
    const detail = `exit code ${attempt}\n${'x'.repeat(4_000)}`;
    run = attemptFailed(claimed(run, claim), 'failed', attempt, detail, random);
  }
  const details = run.history.map(({ detail }) => detail);
  expect(details.map((detail) => detail.split('\n')[0])).toEqual(details.map((_, n) => `exit code ${n + 1}`));
  expect(details.filter((detail) => detail.length > 4_000)).toEqual(details.slice(-4));
});

test.each<[what: string, change: (run: RunRecord) => RunRecord]>([
  [
    "a backoff beyond the random generator's range",
    (e) => ({ ...e, task: { ...task, retry: { ...task.retry, maxMs: 2 ** 33 } } }),
  ],
  ["a timeout beyond a timer's range", (e) => ({ ...e, task: { ...task, timeoutMs: 30 * 86_400_000 } })],
  ['a lease that the store would not grant', (e) => ({ ...e, task: { ...task, leaseMs: 86_400_000 } })],
  ['an attempt missing from the history', (e) => ({ ...e, attempt: 2 })],
  ['a missing claim', (e) => ({ ...e, state: 'RUNNING', attempt: 1 })],
])('a run with %s is not decoded, and so is left to newer nodes', (_, change) => {
  expect(read(fresh())).toBeDefined();
  expect(read(change(fresh()))).toBeUndefined();
});
