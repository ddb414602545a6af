import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { violationIn, type MadeUpRun } from '../planted/made-up-run.fixture.js';
import { changed, DONE, PENDING, setup, tick, type Observed } from '../scheduler/observations.fixture.js';
import { emptyStore } from '../../protocols/store/index.js';
import { loadScenario } from '../../sim/loading/load-scenario.js';
import { BUILT_IN_NAMES, builtInReference, PRODUCT_NAMES } from '../built-in-scenarios.js';
import { corpusFilesUnder, readCorpus } from './corpus.js';

const names = [...BUILT_IN_NAMES, ...PRODUCT_NAMES];
const scenarios = await Promise.all(names.map((name) => loadScenario(builtInReference(name)!)));
const corpus = readCorpus(corpusFilesUnder(fileURLToPath(new URL('../..', import.meta.url))));

const on = (type: string, fields = {}, atMs = 0, node = 'n1'): Observed => [node, atMs, type, fields];
const seeing = (...seen: Observed[]): MadeUpRun => ({ seen });
const mirroring = (name: string, entries: Map<string, object>) => ({
  store: { mirrors: new Map([[name, { entries }]]) },
});
const replicaAt = (revision: number) => ({ applied: 1, replica: { machine: { ...emptyStore(), revision } } });
const holding = (counter: number) => ({ replica: { held: new Map([['k', { register: { counter, writer: 'n1' } }]]) } });
const keys = (...present: string[]) => new Map(present.map((key) => [key, { key, value: 1, modRevision: 1 }]));

const LEADS = on('raft-became-leader', { term: 1, lastIndex: 5 });
const LEASE = { term: 1, leaseId: 'a', ttlMs: 1_000, atMs: 0 };
const GRANTED = [on('primary-promoted', { term: 1, leases: [] }), on('lease-granted', LEASE)];
const ATTEMPT = { executionId: 'e', attempt: 1, token: 2, state: 'SUCCEEDED', outcome: 'succeeded', revision: 4 };

/** For each property without a planted bug, by scenario: a run that violates it only if `bad` is true. */
const CASES: Record<string, Record<string, (bad: boolean) => MadeUpRun>> = {
  raft: {
    'election-safety': (bad) => seeing(LEADS, on('raft-became-leader', { term: bad ? 1 : 2 }, 1, 'n2')),
    'leader-append-only': (bad) => seeing(LEADS, on('raft-appended', { fromIndex: bad ? 5 : 6, terms: [1] })),
    'asked-after-healing': (bad) => ({ requests: [{ type: 'write', id: bad ? 'o1' : 'probe1' }] }),
  },
  lease: {
    'leader-reads-true': (bad) => seeing(on('leader-read', { lock: 'a', token: bad ? 7 : 0, known: 0, revision: 0 })),
    'registers-linearizable': (bad) =>
      seeing(on('read-asked', { id: 'a', key: 'register/1' }), on('read-answered', { id: 'a', value: bad ? 1 : 0 }, 1)),
    'transactions-succeed': (bad) => seeing(on('txn-acknowledged', { succeeded: !bad }, 59_900)),
    'requests-end': (bad) => ({
      states: { 'n1/coordinator': { pending: new Map([['r', { id: 'r', attempts: bad ? 11 : 1 }]]) } },
    }),
    'watches-catch-up': (bad) =>
      seeing(
        on('watch-started', { watch: 'w', prefix: '', fromRevision: 1 }),
        on('revision-made', { revision: 1, events: [{ kind: 'put', key: 'k' }] }),
        on('watch-delivered', { watch: bad ? 'other' : 'w', revision: 1 }),
      ),
    'observers-catch-up': (bad) => ({
      seen: [on('leader-watched', {}, bad ? 0 : 59_900)],
      states: { 'n1/leader-watcher': {} },
    }),
  },
  'lease-replicated': {
    'replicas-are-equal': (bad) => ({ states: { 'n1/raft': replicaAt(1), 'n2/raft': replicaAt(bad ? 2 : 1) } }),
    'lease-never-ends-early': (bad) => seeing(...GRANTED, on('lease-due', { ...LEASE, atMs: bad ? 900 : 1_000 })),
    'notes-are-true': (bad) =>
      seeing(...GRANTED, on('leases-noted', { ...LEASE, leases: [{ leaseId: 'a', remainingMs: bad ? 900 : 1_000 }] })),
    'kept-while-it-lives': (bad) =>
      seeing(
        ...GRANTED,
        on('lease-revoked', LEASE, 100),
        on('session-extended', { ...LEASE, remainingMs: 900 }, bad ? 300 : 150),
      ),
    'replicas-catch-up': (bad) => ({
      seen: [on('txn-acknowledged', { revision: 100 })],
      states: { 'n2/raft': replicaAt(bad ? 1 : 100) },
    }),
  },
  etcd: {
    'changes-settled': (bad) => ({ states: { 'n1/etcd-changes': { underWay: bad ? keys('r') : keys() } } }),
  },
  'recipes-lease': {
    'views-go-forward': (bad) => seeing(on('view-shown', { revision: 2 }), on('view-shown', { revision: bad ? 1 : 3 })),
    'views-catch-up': (bad) => ({
      seen: [on('view-write-done', { key: 'k', value: 1, revision: bad ? 2 : 1 })],
      states: { 'n1/view': mirroring('view', keys('k')), 'n1/view-user': { copy: keys('k') } },
    }),
  },
  gossip: {
    'accurate-after-healing': (bad) => seeing(on('member-dead', { member: 'n2' }, bad ? 60_000 : 0)),
    'writes-survive': (bad) => ({
      seen: [on('register-written', { key: 'k', counter: 2, writer: 'n1' })],
      states: { 'n1/coordinator': holding(2), 'n2/coordinator': holding(bad ? 1 : 2) },
    }),
  },
  'scheduler-raft': {
    'records-readable': (bad) => seeing(bad ? on('record-damaged', { key: 'k' }) : changed(PENDING)),
    'ticks-known': (bad) => seeing(on(bad ? 'tick-unknown' : 'tick-recorded', tick)),
    'ticks-go-on': (bad) => ({
      requests: setup.workload.map(({ message }) => message),
      seen: [
        on('task-accepted', { taskId: 'every-second', executionId: '' }),
        on('tick-recorded', { ...tick, taskId: 'every-second' }, bad ? 45_000 : 59_000),
      ],
    }),
    'execution-ends-once': (bad) => seeing(changed(DONE), changed(bad ? { ...DONE, revision: 8 } : DONE, 'n2')),
    'reports-exclusive': (bad) =>
      seeing(
        on('attempt-reported', ATTEMPT),
        on('attempt-reported', { ...ATTEMPT, executionId: bad ? 'e' : 'f', attempt: 2, token: 9 }),
      ),
    'ticks-make-executions': (bad) => seeing(on('tick-recorded', tick), ...(bad ? [] : [changed(PENDING)])),
    'mandates-exclusive': (bad) =>
      seeing(on('planner-active', { token: 1 }), on('planner-active', { token: bad ? 1 : 2 }, 1, 'n2')),
    'submissions-end': (bad) =>
      seeing(
        on('submission-sent', { submissionId: 's', tries: 1 }),
        on('submission-ended', { submissionId: bad ? 'other' : 's' }),
      ),
    'executions-have-one-place': (bad) => ({
      states: { 'n1/auditor': mirroring('all', bad ? keys('scheduler/due/000000000000005/e') : keys()) },
    }),
  },
  'scheduler-gossip': {
    'limits-refused': (bad) => ({
      requests: [{ type: 'submit', task: { id: 't', ...(bad && { limit: { key: 'k' } }) } }],
      seen: [on('task-accepted', { taskId: 't' })],
    }),
    'ticks-accounted-at-last': (bad) => seeing(on('ticks-audited', { taskId: 't', unaccounted: bad ? 1 : 0 })),
  },
  'scheduler-durable-raft': {
    'journal-calls-are-accepted': (bad) =>
      seeing(
        on('script-started', ATTEMPT),
        on('script-refused', { ...ATTEMPT, code: bad ? 'invalid' : 'stale', message: 'refused' }),
      ),
  },
  runtime: {
    'every-node-runs': (bad) => ({ states: { 'n1/keeper': {}, 'n2/keeper': bad ? undefined : {} } }),
  },
  'scheduler-stopping': {
    'stuck-work-is-not-retried': (bad) =>
      seeing(
        on('attempt-reported', { executionId: 'stuck=1', outcome: 'timed-out', state: bad ? 'PENDING' : 'FAILED' }),
      ),
  },
  'product-capacity': {
    'store-is-bounded': (bad) => ({
      params: JSON.stringify({ writers: ['sagas'], slots: 1 }),
      seen: [on('store-measured', { bytes: bad ? 1e8 : 1e3 })],
    }),
    'results-are-stored': (bad) => seeing(on('effect', { key: 'a' }), on('effect', { key: bad ? 'a' : 'b' })),
    'all-work-ends': (bad) => seeing(on('user-finished', { unfinished: bad ? ['a'] : [] })),
    'only-oversized-runs-fail': (bad) =>
      seeing(on('run-ended', { writer: bad ? 'steps' : 'oversized', outcome: 'it can never fit' })),
  },
};

describe.each(Object.entries(CASES))('in %s', (scenario, cases) => {
  const { properties } = scenarios[names.indexOf(scenario)]!;
  it.each(Object.entries(cases))('%s can fail', (property, runOf) => {
    expect(violationIn(properties, property, runOf(false))).toBeUndefined();
    expect(violationIn(properties, property, runOf(true))).toEqual(expect.any(String));
  });
});

it('every property has a planted bug or a case in this file', () => {
  const proven = new Set([...corpus.map(({ expects }) => expects), ...Object.values(CASES).flatMap(Object.keys)]);
  const all = scenarios.flatMap(({ properties }) => Object.keys({ ...properties.always, ...properties.eventually }));
  expect([...new Set(all)].filter((name) => !proven.has(name))).toEqual([]);
});

/** The simulator checks these in every scenario. */
const SIMULATOR_CHECKS = [
  'actor-failed',
  'assertion',
  'node-halted',
  'observed-is-durable',
  'recovers-what-was-durable',
];

it('every planted bug expects a property of its scenario', () => {
  const unknown = corpus.filter(({ scenario, expects }) => {
    const { always, eventually } = scenarios[names.indexOf(scenario)]?.properties ?? {};
    return !(expects in { ...always, ...eventually }) && !SIMULATOR_CHECKS.includes(expects);
  });
  expect(unknown.map(({ name, expects }) => `${name}: ${expects}`)).toEqual([]);
});
