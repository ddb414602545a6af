import { expect, test } from 'vitest';
import { registersConverge } from '../gossip/convergence.js';
import { gossipSafety } from '../gossip/index.js';
import { verdictOn, violationIn } from '../planted/made-up-run.fixture.js';
import { withListProperties } from '../scheduler/clients/listings.js';
import { mayBeRemoved } from '../scheduler/clients/responses.js';
import { withSessionProperties } from '../scheduler/remote/sessions.js';
import { debounceDelayKept } from '../scheduler/flow/debounce.js';
import { outcomesCountOnce } from '../scheduler/versions.js';
import { withDataflowProperties } from '../scheduler/workflows/dataflow.js';
import { schedulerFeaturesScenario } from '../scenarios/scheduler/features.js';
import type { Observed } from '../scheduler/observations.fixture.js';

// Correct runs that a property once rejected, each with a similar run that the property must reject.

const retry = (sentMs: number): Observed => [
  'n1',
  5_000,
  'paced-start-sent',
  { executionId: 't=1', attempt: 2, sentMs },
];

test.each([
  ['open-breakers-hold', { breaker: { pauseMs: 1_000 } }],
  ['retries-within-budget', { retryBudget: { percent: 0, floor: 1, perMs: 1_000 } }],
])("%s uses the dispatcher's clock when a slow disk releases two observations together", (property, limit) => {
  const violationAfter = (pauseMs: number) =>
    violationIn(schedulerFeaturesScenario.properties, property, {
      requests: [{ type: 'submit', task: { id: 't', limit: { key: 'k', ...limit } } }],
      seen: [
        ['n1', 0, 'dispatcher-active', { token: 1 }],
        retry(0),
        ['n1', 5_000, 'breaker-opened', { limitKey: 'k', openedMs: 0 }],
        retry(pauseMs),
      ],
    });
  expect(violationAfter(1_000)).toBeUndefined();
  expect(violationAfter(100)).toBeDefined();
});

test('registers-converge allows an expired tombstone to be gone before its removal is reported', () => {
  const violationWith = (registerTombstoneMs: number) => {
    const holding = (held: object) => ({
      options: { registerTombstoneMs },
      replica: { held: new Map(Object.entries(held)) },
    });
    return violationIn({ eventually: { registersConverge } }, 'registersConverge', {
      seen: [['n1', 0, 'register-written', { key: 'k', deleted: true }]],
      states: { 'n1/coordinator': holding({ k: { register: { deleted: true } } }), 'n2/coordinator': holding({}) },
    });
  };
  expect(violationWith(60_000)).toBeUndefined();
  expect(violationWith(61_000)).toContain('register k differs');
});

test('quotas-are-listed-as-set does not expect the quotas of a page that failed', () => {
  const setQuota = { member: 'n1', askedMs: 0, request: { type: 'set-quota', namespace: 'm', quota: { open: 1 } } };
  const list = { member: 'n1', askedMs: 200, request: { type: 'quotas' } };
  const verdictAfter = (...pages: object[]) =>
    verdictOn(withListProperties({}, true), 'quotas-are-listed-as-set', {
      to: 'n1/operator',
      requests: [setQuota, list].map((planned) => ({ type: 'operate', ...planned })),
      seen: [
        ['n1', 100, 'operator-answered', { ...setQuota, page: 0, answer: { type: 'quota-set' } }],
        ...pages.map((answer, page): Observed => ['n1', 300, 'operator-answered', { ...list, page, answer }]),
      ],
    });
  const pageUpTo = (namespace: string) => ({ type: 'quotas', quotas: [{ namespace, quota: {} }], next: namespace });
  const failed = { type: 'scheduler-failed', error: 'unknown' };
  expect(verdictAfter(pageUpTo('a'), failed)).toEqual({
    violation: undefined,
    exemptions: { 'missing page': { checked: 0, excused: 1 } },
  });
  expect(verdictAfter(pageUpTo('z'), failed).violation).toContain('the quota of m');
  expect(verdictAfter(pageUpTo('a'), { type: 'quotas', quotas: [] })).toEqual({
    violation: expect.stringContaining('the quota of m'),
    exemptions: { 'missing page': { checked: 1, excused: 0 } },
  });
});

test('a stale attempt that starts after its run has ended does not extend the time for which the run must be kept', () => {
  const setup = { nodes: [{ params: { options: { scheduler: { retentionMs: 12_000, retentionLeastMs: 12_000 } } } }] };
  const run = { states: [{ state: 'SUCCEEDED', seenMs: 6_000 }], works: [{ startedMs: 5_900 }, { startedMs: 9_700 }] };
  const evidence = { setup, runs: { clockOffsetMs: { min: 0, max: 0 } } };
  expect([16_000, 18_500].map((atMs) => mayBeRemoved(run, atMs, evidence))).toEqual([false, true]);
});

test.each(['attempt-reported', 'execution-changed'])(
  'failures-retried-by-class does not spend an attempt on a hand-over that %s shows',
  (type) => {
    const violationAt = (attempt: number, state: string, never: string[] = [], started: Observed[] = []) => {
      const task = { id: 't', executor: {}, retry: { maxAttempts: 2, never }, simulate: { exitCode: 1 } };
      const handOver = { executionId: 't=1', attempt: 1, outcome: 'handed-over', state: 'PENDING' };
      return violationIn(schedulerFeaturesScenario.properties, 'failures-retried-by-class', {
        requests: [{ type: 'submit', task }],
        seen: [
          ...started,
          ['n1', 100, type, handOver],
          // The record of a running attempt still has the outcome of the attempt before it.
          ['n1', 200, 'execution-changed', { ...handOver, attempt: 2, state: 'RUNNING' }],
          ['n1', 300, 'attempt-reported', { executionId: 't=1', attempt, outcome: 'failed', state }],
        ],
      });
    };
    expect([violationAt(2, 'PENDING'), violationAt(3, 'FAILED')]).toEqual([undefined, undefined]);
    expect(violationAt(2, 'FAILED')).toContain('expected PENDING');
    expect(violationAt(3, 'PENDING')).toContain('expected FAILED');
    expect(violationAt(4, 'PENDING')).toContain('maxAttempts is 2');
    const started: Observed = ['n1', 50, 'work-started', { input: { executionId: 't=1', attempt: 1 } }];
    expect(violationAt(2, 'PENDING', ['handed-over'], [started])).toContain('expected FAILED');
    expect(violationAt(2, 'PENDING', ['handed-over'])).toBeUndefined();
  },
);

test('reports-need-the-lease uses the revision of a snooze that the auditors did not see', () => {
  const run = { executionId: 't=1', attempt: 1 };
  const violationWith = (...snoozes: object[]) =>
    violationIn(withSessionProperties({}), 'reports-need-the-lease', {
      seen: [
        ['n1', 100, 'execution-changed', { ...run, state: 'RUNNING', session: '@w1', token: 7, revision: 10 }],
        ...snoozes.map((snooze): Observed => ['n1', 200, 'attempt-snoozed', { ...run, ...snooze }]),
        ['n1', 300, 'session-deleted', { session: '@w1', revision: 20 }],
        ['n1', 400, 'execution-changed', { ...run, state: 'SUCCEEDED', outcome: 'succeeded', token: 0, revision: 30 }],
      ],
    });
  expect(violationWith({ token: 7, revision: 15 })).toBeUndefined();
  expect(violationWith({ token: 7, revision: 25 })).toContain('at revision 25');
  expect(violationWith({ token: 6, revision: 5 })).toContain('at revision 30');
  expect(violationWith()).toContain('at revision 30');
});

test('reports-need-the-lease rejects a late snooze that the auditors saw', () => {
  const run = { executionId: 't=1', attempt: 1, token: 7 };
  const violationAt = (revision: number) =>
    violationIn(withSessionProperties({}), 'reports-need-the-lease', {
      seen: [
        ['n1', 100, 'execution-changed', { ...run, state: 'RUNNING', session: '@w1', revision: 10 }],
        ['n1', 200, 'session-deleted', { session: '@w1', revision: 20 }],
        ['n1', 300, 'attempt-snoozed', { ...run, revision }],
        ['n1', 400, 'execution-changed', { ...run, state: 'PENDING', attempt: 0, token: 0, revision }],
      ],
    });
  expect(violationAt(15)).toBeUndefined();
  expect(violationAt(25)).toContain('at revision 25');
});

// Tombstones last 24 s, so a deletion at 1 s has until 19 s to reach each replica.
test.each([
  ['never got the deletion', 0, { arrivesMs: undefined }],
  ['got the deletion too late', 0, { arrivesMs: 19_001 }],
  ['got the deletion in time', 1, { arrivesMs: 18_999 }],
  ['is late, but the tombstone is still there', 1, { isCollected: false }],
  ['is late, but never held that version', 1, { counter: 0 }],
  ['is late, but another has sent the version', 1, { from: 'n3' }],
])('versions-grow, if a replica that resurrects a register %s', (_title, violations, change) => {
  const { arrivesMs, isCollected = true, counter = 1, from = 'n2' } = change as Record<string, never>;
  const live = { key: 'k', counter: 1, writer: 'n1', deleted: false };
  const tombstone = { ...live, counter: 2, deleted: true };
  const seen = [
    ['n1', 0, 'register-written', live],
    ['n2', 1, 'register-merged', { ...live, from: 'n1' }],
    ['n1', 1_000, 'register-written', tombstone],
    arrivesMs && ['n2', arrivesMs, 'register-merged', { ...tombstone, from: 'n1' }],
    isCollected && ['n1', 25_000, 'register-collected', { ...tombstone, tombstoneMs: 24_000 }],
    ['n1', 25_001, 'register-merged', { ...live, counter, from }],
  ].filter(Boolean) as Observed[];
  const { violation, exemptions } = verdictOn({ always: gossipSafety }, 'versions-grow', { seen });
  expect(violation === undefined ? 0 : 1).toBe(violations);
  expect(exemptions?.['replica missed a deletion']?.excused).toBe(1 - violations);
});

test.each([
  ['the tombstone of a resurrected register', 0, {}],
  ['the tombstone of a register that was resurrected just before a crash', 0, { type: 'register-recovered' }],
  ['a tombstone that it has not collected', 1, { collector: 'n2' }],
  ['a tombstone, although the register came back only on another node', 1, { holder: 'n2' }],
  ['a tombstone that it has merely received again', 1, { back: { counter: 2, deleted: true } }],
  ['the version of a collected tombstone with a value', 1, { deleted: false }],
])('versions-are-written-once, if a node repeats %s', (_title, violations, change) => {
  const { collector = 'n1', holder = 'n1', type = 'register-merged', back = {}, deleted = true } = change as never;
  const live = { key: 'k', counter: 1, writer: 'n1', deleted: false };
  const tombstone = { ...live, counter: 2, deleted: true };
  const seen: Observed[] = [
    ['n1', 0, 'register-written', live],
    ['n1', 1_000, 'register-written', tombstone],
    [collector, 25_000, 'register-collected', tombstone],
    [holder, 25_001, type, { ...live, ...back }],
    ['n1', 26_000, 'register-written', { ...tombstone, deleted }],
  ];
  const { violation, exemptions } = verdictOn({ always: gossipSafety }, 'versions-are-written-once', { seen });
  expect(violation === undefined ? 0 : 1).toBe(violations);
  expect(exemptions?.['resurrected register deleted again']?.excused).toBe(1 - violations);
});

test.each([
  ['was lost before it started', 0, {}],
  ['has started and was lost', 1, { attempt: 1 }],
  ['belongs to another task', 1, { taskId: 'other' }],
  ['cannot count for the stable version', 1, { version: 'v1' }],
])('outcomes-count-once, if a second outcome is counted for an attempt that %s', (_title, violations, change) => {
  const { attempt = 2, taskId = 't', version = 'v2' } = change as Record<string, never>;
  const ofVersion = { rollout: 't', version, revision: 1 };
  const violation = violationIn({ always: { outcomesCountOnce } }, 'outcomesCountOnce', {
    requests: [{ type: 'submit-task', task: { id: 't', rollout: { name: 't', stable: 'v1' } } }],
    seen: [
      ['n1', 1, 'version-started', { ...ofVersion, executionId: 't=1', attempt: 1 }],
      ['n1', 2, 'execution-taken-back', { executionId: 't=1', attempt, taskId }],
      ['n1', 3, 'version-counted', { ...ofVersion, attempts: 2 }],
    ],
  });
  expect(violation === undefined ? 0 : 1).toBe(violations);
});

// The workflow starts at 10 s, has a timeout of 1,000 s, and ends at 12 s.
test.each([
  ['fails after a jump past its deadline', 0, 'FAILED', [[11_000, 1_010_000]]],
  ['fails after a jump that its conductor saw late', 0, 'FAILED', [[9_000, 1_010_000]]],
  ['fails after a shorter jump', 1, 'FAILED', [[11_000, 1_000_000]]],
  ['fails before the jump', 1, 'FAILED', [[12_001, 1_010_000]]],
  ['is cancelled after the jump', 1, 'CANCELLED', [[11_000, 1_010_000]]],
  ['starts after the jump was corrected', 1, 'FAILED', [[1_000, 1_010_000], [2_000, 2_000]]],
])('workflows-run-as-documented, if a workflow %s', (_title, violations, state, readings) => {
  const run = { executionId: 'shape-2=case', notBeforeMs: 10_000 };
  const seen: Observed[] = [
    ...readings.map(([atMs, clusterMs]): Observed => ['n2', atMs!, 'cluster-time', { clusterMs: clusterMs! }]),
    ['n1', 10_000, 'execution-changed', { ...run, executionId: 'shape-2=case+s0', state: 'PENDING', revision: 1 }],
    ['n1', 12_000, 'execution-changed', { ...run, state, revision: 2 }],
  ];
  const { violation, exemptions } = verdictOn(withDataflowProperties({ always: {} }), 'workflows-run-as-documented', { seen });
  expect(violation === undefined ? 0 : 1).toBe(violations);
  expect(exemptions?.['clocks jumped past the deadline']?.excused ?? 0).toBe(1 - violations);
});

// `b` is sent at 0 ms, so its maximum wait ends at 800 ms. But its run is due right after the run of `a`.
test.each([
  [800, undefined],
  [799, 'c made t=b due at least 1 ms too early'],
])('debounce-delay-kept, if a run that was moved behind another is postponed until %i ms', (lastDueMs, violation) => {
  const task = { id: 't', dedupeKey: 'k', debounceMs: 200, debounceMaxWaitMs: 800 };
  const submissions = [['a', 0, 't=a', 400], ['b', 0, 't=b', 401], ['c', 790, 't=b', lastDueMs]] as const;
  const seen = submissions.flatMap(([submissionId, atMs, executionId, notBeforeMs], revision): Observed[] => [
    ['n1', atMs, 'submission-sent', { submissionId }],
    ['n1', atMs, 'submission-stored', { ownId: `t=${submissionId}`, revision }],
    ['n1', atMs, 'execution-changed', { executionId, state: 'PENDING', notBeforeMs, revision }],
    ['n1', atMs + 300, 'task-accepted', { submissionId, executionId }],
  ]);
  expect(
    violationIn({ always: { debounceDelayKept } }, 'debounceDelayKept', {
      requests: submissions.map(([submissionId]) => ({ type: 'submit-task', submissionId, task })),
      seen: [['n1', 0, 'cluster-time', { clusterMs: 0 }], ...seen],
    }),
  ).toBe(violation);
});
