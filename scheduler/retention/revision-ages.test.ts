import { describe, expect, test } from 'vitest';
import { gossipCoordinator } from '../../protocols/gossip/index.js';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import type { Durable } from '../../runtime/actor/actor.js';
import { HandDrivenNode } from '../../runtime/actor/hand-driven-node.fixture.js';
import type { Message } from '../../runtime/schema/data.js';
import { clock } from '../clock/clock.js';
import { CLOCK_ACTOR } from '../clock/cluster-time-user.js';
import { DEFAULT_SCHEDULER_OPTIONS } from '../options.js';
import { exampleRun, removedSchedule, SingleNode, taskOf, withClockAhead } from '../single-node.fixture.js';
import { withEndListed } from '../store/ended-runs.js';
import { doneKey, KEYS, lastPartOf, scheduleKey, tickKey } from '../store/keys.js';
import { isAbsent, put } from '../store/operations.js';
import { WholeNode } from '../whole-node.fixture.js';
import { receiptOf } from './remembered-key.js';
import { RETENTION_ACTOR } from './requests.js';
import { retention } from './retention.js';
import { newRevisionAges, noteRevision, noteWrite, writtenMsOf } from './revision-ages.js';
import type { RetentionState } from './state.js';

const DAY_MS = 86_400_000;
const idsIn = (node: SingleNode): string[] => node.read(KEYS.doneRuns).map(({ key }) => lastPartOf(key));

test.each([
  [{}, 120_000],
  [{ retentionMs: 40_000 }, 40_000],
  [{ retentionCount: 1 }, 60_000],
])('with %o, a resent submission is recognised for %i ms after the clocks jump forward', (limits, keptMs) => {
  let aheadMs = 0;
  const options = { pruneEveryMs: 5_000, ...limits };
  const node = new WholeNode(options, (actor) => withClockAhead(actor, () => aheadMs));
  const submit = (submissionId: string): unknown => node.request({ type: 'submit', submissionId, task: taskOf('a') });
  for (const id of ['1', '2']) {
    submit(id);
    node.request({ type: 'cancel', executionId: `a=${id}` });
  }
  expect(idsIn(node)).toEqual(['a=1', 'a=2']);
  aheadMs = 2 * DAY_MS;
  node.skipMs(keptMs - 2_000);
  expect(submit('1')).toMatchObject({ executionId: 'a=1', isDuplicate: true });
  node.skipMs(15_000);
  expect(idsIn(node)).not.toContain('a=1');
});

describe.each([
  ['the index', raftCoordinator, true],
  ['scans', raftCoordinator, false],
  ['scans on gossip', gossipCoordinator, false],
])('when runs are removed through %s', (_, coordinator, assigns) => {
  const NOW_MS = 100 * DAY_MS;
  const options = { ...DEFAULT_SCHEDULER_OPTIONS, retentionMs: 100_000, assigns };

  function start(limits = {}, hasClock = false) {
    const params = { ...options, ...limits };
    const clocks = hasClock ? [{ name: CLOCK_ACTOR, definition: clock, params }] : [];
    const node = new SingleNode(coordinator, { name: RETENTION_ACTOR, definition: retention, params }, ...clocks);
    let elapsedMs = 0;
    const end = (id: string, ageMs: number, isReceipt = false): void => {
      const run = exampleRun(id, 'SUCCEEDED', 1, NOW_MS + elapsedMs - ageMs);
      const ending = { compare: [], then: [put(doneKey(id), isReceipt ? receiptOf(run, options) : run)], else: [] };
      node.write((assigns ? withEndListed(ending, run) : ending).then);
    };
    const pruneForMs = (forMs: number, leader = 'first'): void => {
      for (const untilMs = elapsedMs + forMs; elapsedMs < untilMs; elapsedMs += 5_000) {
        const request = { type: 'remove-old', guard: isAbsent(leader), nowMs: NOW_MS + elapsedMs };
        node.node.tell(`n1/${RETENTION_ACTOR}`, request as Message);
        node.skipMs(5_000);
      }
    };
    return { node, end, pruneForMs };
  }

  test('a run from a node whose clock is behind is kept, and does not delay the removal of older runs', () => {
    const { node, end, pruneForMs } = start();
    end('a=older', 0);
    pruneForMs(55_000);
    end('a=behind', DAY_MS);
    pruneForMs(95_000);
    expect(idsIn(node)).toEqual(['a=behind']);
    pruneForMs(15_000);
    expect(idsIn(node)).toEqual([]);
  });

  test.each([0, 50_000, 3_600_000])('exactly retentionCount runs remain of a burst that seems %i ms old', (ageMs) => {
    const { node, end, pruneForMs } = start({ retentionCount: 10, retentionMs: DAY_MS });
    pruneForMs(5_000);
    for (let n = 10; n < 30; n++) end(`a=${n}`, ageMs + 30 - n);
    const newest = idsIn(node).slice(10);
    pruneForMs(55_000);
    expect(idsIn(node)).toHaveLength(20);
    for (const forMs of [15_000, 300_000]) {
      pruneForMs(forMs);
      expect(idsIn(node)).toEqual(newest);
    }
    // A new planner reads the runs themselves.
    pruneForMs(10_000, 'second');
    expect(idsIn(node)).toEqual(newest);
  });

  test.each([3_600_000, 2 * DAY_MS])(
    'new runs that seem %i ms old do not displace the runs within the limit',
    (ageMs) => {
      const { node, end, pruneForMs } = start({ retentionCount: 10, retentionMs: DAY_MS });
      for (let n = 10; n < 20; n++) end(`a=${n}`, 20 - n);
      const kept = idsIn(node);
      pruneForMs(200_000);
      for (let n = 10; n < 20; n++) end(`b=${n}`, ageMs - n);
      pruneForMs(200_000);
      expect(idsIn(node)).toEqual(kept);
    },
  );

  test('the receipt of a run from a node whose clock is behind is kept for retentionLeastMs', () => {
    const { node, end, pruneForMs } = start();
    pruneForMs(5_000);
    end('a=behind', DAY_MS, true);
    pruneForMs(55_000);
    expect(idsIn(node)).toEqual(['a=behind']);
    pruneForMs(60_000);
    expect(idsIn(node)).toEqual([]);
  });

  test('a tick and a removed schedule from a node whose clock is behind are kept', () => {
    const { node, pruneForMs } = start({ dedupeKeyMs: 100_000 });
    const removed = removedSchedule('a');
    const tick = { taskId: 'a', generation: 1, nominalMs: 1, outcome: 'ran', executionId: '', plannerToken: 1 };
    pruneForMs(200_000);
    node.write([put(scheduleKey('a'), removed), put(tickKey('a', 1, 1), { ...tick, recordedMs: 1 })]);
    const counts = (): number[] => [KEYS.schedules, KEYS.ticks].map((prefix) => node.read(prefix).length);
    pruneForMs(95_000);
    expect(counts()).toEqual([1, 1]);
    pruneForMs(15_000);
    expect(counts()).toEqual([0, 0]);
  });

  test('a node without peers protects the runs that it finds at startup', () => {
    const { node, end, pruneForMs } = start({ isSole: true });
    end('a=1', DAY_MS);
    pruneForMs(60_000);
    expect(idsIn(node)).toEqual(['a=1']);
    pruneForMs(70_000);
    expect(idsIn(node)).toEqual([]);
  });

  test.each(['a restart', 'an outage'])('after %s, surplus runs stay for half of retentionLeastMs', (event) => {
    const { node, end, pruneForMs } = start({ retentionCount: 1, retentionMs: DAY_MS });
    if (event === 'an outage') pruneForMs(5_000);
    node.skipMs(130_000);
    end('a=1', 600_000);
    end('a=2', 500_000);
    pruneForMs(30_000);
    expect(idsIn(node)).toEqual(['a=1', 'a=2']);
    pruneForMs(10_000);
    expect(idsIn(node)).toEqual(['a=2']);
  });

  test('a new planner knows the age of the runs that ended before its election', () => {
    const { node, end, pruneForMs } = start({}, true);
    node.skipMs(5_000);
    end('a=old', DAY_MS);
    node.skipMs(105_000);
    end('a=behind', DAY_MS);
    node.skipMs(5_000);
    pruneForMs(5_000);
    expect(idsIn(node)).toEqual(['a=behind']);
  });
});

test('the ages of any number of revisions take bounded memory, and are rounded down', () => {
  const state = { options: DEFAULT_SCHEDULER_OPTIONS, ages: newRevisionAges() };
  for (let revision = 0; revision <= 300_000; revision++) noteRevision(state, revision, revision);
  expect(state.ages.recent).toHaveLength(1_200);
  const revisions = [180_000, 180_001, 250_000, 250_001, 300_000];
  const seenMs = revisions.map((revision) => writtenMsOf(state.ages, revision));
  expect(seenMs).toEqual([-Infinity, 180_100, 250_000, 250_100, 300_000]);
});

test('a watch dates a write exactly, but its old revision does not hide an outage', () => {
  const state = { options: DEFAULT_SCHEDULER_OPTIONS, ages: newRevisionAges() };
  noteRevision(state, 5, 0);
  noteWrite(state, 6, 500);
  noteRevision(state, 7, 2_000);
  noteWrite(state, 8, 100_000);
  noteRevision(state, 9, 100_000);
  expect([6, 9].map((revision) => writtenMsOf(state.ages, revision))).toEqual([500, 70_000]);
});

test('a sole node whose processes are short-lived trusts the timestamps of its earliest ones', () => {
  const params = { ...DEFAULT_SCHEDULER_OPTIONS, isSole: true, protectedStarts: 2 };
  let found = new Map<string, Durable>();
  const trustedRevisions = [10, 20, 30, 40].map((revision) => {
    const driven = new HandDrivenNode([{ name: RETENTION_ACTOR, definition: retention, params }], {
      found,
      incarnations: 1,
    });
    for (const later of [0, 1])
      driven.tell(`n1/${RETENTION_ACTOR}`, { type: 'store-revision', revision: revision + later } as Message);
    const { ages } = driven.node.stateOf(RETENTION_ACTOR) as RetentionState;
    const cells = new Map([['starts', ages.startRevisions]]);
    found = new Map([[RETENTION_ACTOR, { cells, log: { firstIndex: 1, entries: [] }, snapshot: undefined }]]);
    return ages.oldRevision;
  });
  expect(trustedRevisions).toEqual([0, 0, 10, 20]);
});
