import { describe, expect, it } from 'vitest';
import { isRememberedKey } from '../model/run/run.js';
import type { Operation } from '../../protocols/coordinator/index.js';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import type { Message } from '../../runtime/schema/data.js';
import { DEFAULT_SCHEDULER_OPTIONS, type SchedulerOptions } from '../options.js';
import { exampleRun, SingleNode, withCoordinatorHandlers } from '../single-node.fixture.js';
import { endedRunsIn, withEndListed } from '../store/ended-runs.js';
import { RETRY_WINDOW_MS } from '../store/expiring-key.js';
import { doneKey, endedKey, KEYS, lastPartOf, openKey } from '../store/keys.js';
import { isAbsent, put } from '../store/operations.js';
import { runIn } from '../store/stored-run.js';
import { RETENTION_ACTOR } from './requests.js';
import { retention } from './retention.js';

const NOW_MS = 100_000_000;
const MINUTE_MS = 60_000;

class History extends SingleNode {
  readonly #reads: { scans: number; deletions: number };

  constructor(options: Partial<SchedulerOptions>, scanFails = (): boolean => false, coordinator = raftCoordinator) {
    const reads = { scans: 0, deletions: 0 };
    const counting = withCoordinatorHandlers(coordinator, (handle, context, message) => {
      const [page] = (message as { operations?: readonly Operation[] }).operations ?? [];
      if (page?.kind === 'range' && page.prefix === KEYS.doneRuns) {
        reads.scans++;
        if (scanFails())
          return context.answer(context.replyTo(), { type: 'failed', requestId: '', error: 'invalid', detail: '' });
      }
      const { then = [] } = message as { then?: readonly Operation[] };
      for (const change of then) if (change.kind === 'txn') reads.deletions += change.then.length - 1;
      handle(context);
    });
    super(counting, {
      name: RETENTION_ACTOR,
      definition: retention,
      params: { ...DEFAULT_SCHEDULER_OPTIONS, ...options },
    });
    this.#reads = reads;
    // A new leader reads the runs once.
    this.prune();
  }
  end(id: string, minutesAgo: number, isListed = true, result: string | null = null, fields: object = {}): void {
    const run = { ...exampleRun(id, 'SUCCEEDED', 1, Math.round(NOW_MS - minutesAgo * MINUTE_MS)), result, ...fields };
    const ending = { compare: [], then: [put(doneKey(id), run)], else: [] };
    this.write((isListed ? withEndListed(ending, run) : ending).then);
  }
  /** Passes the time after which the leader trusts the timestamps of the runs that it has seen end. */
  age(): void {
    this.skipMs(RETRY_WINDOW_MS + 1_000);
  }
  /** Runs retention, and returns whether it read the runs themselves. */
  prune(minutesLater = 0, leader = 'first'): boolean {
    this.#reads.scans = 0;
    this.requestPrune(minutesLater, leader);
    this.passMs(200, 5);
    return this.#reads.scans > 0;
  }
  requestPrune(minutesLater = 0, leader = 'first'): void {
    const request = { guard: isAbsent(leader), nowMs: NOW_MS + minutesLater * MINUTE_MS };
    this.node.tell(`n1/${RETENTION_ACTOR}`, { type: 'remove-old', ...request } as Message);
  }
  answerForArchive(isArchived: boolean): void {
    const { observation } = this.node.observed.findLast((one) => one.observation.type === 'retention-waits');
    this.node.tell(`n1/${RETENTION_ACTOR}`, { ...observation, type: 'archive-ready', isArchived });
  }
  /** Counts the deletions of listed runs that have been sent to the store. */
  get runsDeleted(): number {
    return this.#reads.deletions;
  }
  ids(prefix: string = KEYS.doneRuns): readonly string[] {
    return this.read(prefix).map(({ key }) => lastPartOf(key));
  }
}

it.each([{ retentionMs: 35 * MINUTE_MS }, { retentionCount: 2 }, { retentionBytes: 2_500 }])(
  'with %o, the oldest runs and their index entries are deleted without reading a run',
  (options) => {
    const history = new History(options);
    for (const ago of [50, 40, 30, 20]) history.end(`a=${ago}`, ago);
    history.age();
    expect(history.prune()).toBe(false);
    expect(history.ids()).toEqual(['a=20', 'a=30']);
    expect(history.ids(KEYS.ended)).toEqual(['a=30', 'a=20']);
  },
);

it('a listed run with a dedupe key leaves a marker', () => {
  const history = new History({ retentionCount: 1 });
  history.end('a~key', 20);
  history.end('a=1', 10);
  history.age();
  history.prune();
  const left = history
    .read(KEYS.doneRuns)
    .map((entry) => [lastPartOf(entry.key), isRememberedKey(runIn(entry)!.value)]);
  expect(left).toEqual([
    ['a=1', false],
    ['a~key', true],
  ]);
  expect(history.prune(1)).toBe(false);
});

it('a scan that failed is repeated by the next cleanup', () => {
  let scanFails = false;
  const history = new History({ retentionCount: 1 }, () => scanFails);
  history.end('a~key', 20);
  history.end('a=1', 10);
  history.age();
  scanFails = true;
  expect(history.prune(60)).toBe(true);
  scanFails = false;
  expect([history.prune(61), history.prune(62)]).toEqual([true, false]);
});

it('an old index entry does not delete a newer run with the same id', () => {
  const history = new History({ retentionMs: 30 * MINUTE_MS });
  history.end('a=1', 40);
  history.write([{ kind: 'delete', key: doneKey('a=1') }]);
  history.end('a=1', 0);
  history.age();
  history.prune();
  expect(history.ids()).toEqual(['a=1']);
  expect(history.ids(KEYS.ended)).toEqual(['a=1']);
});

it('an expired run without an index entry is removed within an hour', () => {
  const history = new History({ retentionMs: 120 * MINUTE_MS });
  history.end('a=unlisted', 100, false);
  history.prune();
  history.age();
  history.prune(60);
  expect(history.ids()).toEqual([]);
});

it.each(['the archive has read them', 'the archive has not responded for 30 s'])(
  'runs are deleted once %s, and the store records how far',
  (until) => {
    const history = new History({ retentionMs: 35 * MINUTE_MS, hasArchive: true });
    for (const ago of [50, 40, 30]) history.end(`a=${ago}`, ago);
    history.age();
    const [, { modRevision }] = history.read(KEYS.doneRuns);
    history.prune();
    expect(history.ids()).toHaveLength(3);
    if (until.endsWith('30 s')) history.passMs(30_000, 1_000);
    else history.answerForArchive(true);
    history.passMs(200, 5);
    expect(history.ids()).toEqual(['a=30']);
    expect(history.read(KEYS.pruned)[0]!.value).toEqual({ revision: modRevision, endedMs: NOW_MS - 40 * MINUTE_MS });
  },
);

it('every run with a key leaves a marker, however many later keys there are', () => {
  const history = new History({ retentionCount: 1 });
  for (const ago of [50, 40, 30, 20, 10]) history.end(`a~${ago}`, ago);
  history.age();
  history.prune();
  expect(history.ids()).toEqual(['a~10', 'a~20', 'a~30', 'a~40', 'a~50']);
});

it('runs beyond the count limit are deleted as they turn a minute old, without a periodic cleanup', () => {
  const history = new History({ retentionCount: 10 });
  for (let n = 0; n < 300; n++) {
    history.end(`a=${n}`, -n / 1_200);
    history.passMs(50, 10);
  }
  const counts = [45_000, 3_000, 3_000].map((ms) => (history.passMs(ms, 10), history.ids().length));
  // Twenty runs a second reach that age, and a pass comes at least once a second.
  for (const at of [1, 2]) expect(Math.abs(counts[at - 1] - counts[at] - 60)).toBeLessThanOrEqual(21);
});

it.each([true, false])('large runs leave the store early only if the archive has them: %s', (isArchived) => {
  const history = new History({ hasArchive: true, isSole: true });
  for (let n = 10; n < 22; n++) history.end(`a=${n}`, 0, true, 'x'.repeat(400_000));
  history.prune();
  const receipts = () => history.read(KEYS.doneRuns).filter((entry) => isRememberedKey(runIn(entry).value));
  expect(receipts()).toEqual([]);
  history.answerForArchive(isArchived);
  history.passMs(200, 5);
  expect(receipts().map(({ key }) => lastPartOf(key))).toEqual(isArchived ? ['a=10', 'a=11', 'a=12'] : []);
  // An archive that was behind is asked again, and not taken to have caught up.
  history.prune();
  expect(receipts()).toHaveLength(isArchived ? 3 : 0);
});

it.each([
  [{ state: 'FAILED' }, 'declined\n    at charge', 'declined'],
  [{ state: 'FAILED' }, `a${'😀'.repeat(300)}; undone`, `a${'😀'.repeat(39)}…${'😀'.repeat(19)}; undone`],
  [{ state: 'CANCELLED', undo: { state: 'UNDO_FAILED', outcome: 'cancelled', detail: '' } }, 'stuck', 'stuck'],
  [{ state: 'CANCELLED' }, 'declined', undefined],
])('a receipt keeps and counts a short failure reason: %j', (fields, detail, reason) => {
  const history = new History({ hasArchive: true, isSole: true });
  const attempt = { attempt: 1, worker: 'n1', startedMs: 1, endedMs: 2, outcome: 'failed', detail };
  for (let n = 10; n < 22; n++) history.end(`a=${n}`, 0, true, 'x'.repeat(400_000), { ...fields, history: [attempt] });
  history.prune();
  history.answerForArchive(true);
  history.passMs(200, 5);
  const receipt = runIn(history.read(doneKey('a=10'))[0]).value;
  expect([isRememberedKey(receipt), receipt.reason]).toEqual([true, reason]);
  const [listed] = endedRunsIn(history.read(endedKey(NOW_MS, 'a=10'))[0]);
  expect(listed.bytes).toBe(400 + 2 * (reason?.length ?? 0));
});

describe('with 20,000 expired runs, listed 20 to an entry', () => {
  /** The number of runs that each disk write deletes, if the disk is synced every `syncMs`. */
  function deletedPerWrite(syncMs: number): readonly number[] {
    const history = new History({ retentionMs: MINUTE_MS, retentionCount: 20_000 });
    const finishedMs = NOW_MS - 2 * MINUTE_MS;
    for (let entry = 0; entry < 1_000; entry++) {
      const ids = Array.from({ length: 20 }, (_, n) => `a=${entry}.${n}`);
      const listing = put(endedKey(finishedMs, ids[0]!), ids.map((id) => `1 ${id}\n`).join(''));
      history.write([...ids.map((id) => put(doneKey(id), '')), listing]);
    }
    history.age();
    history.requestPrune();
    const counts = [history.runsDeleted];
    while (history.runsDeleted < 20_000 && counts.length < 1_000) {
      const before = history.runsDeleted;
      history.passMs(syncMs, syncMs);
      counts.push(history.runsDeleted - before);
    }
    history.passMs(syncMs, syncMs);
    expect(history.ids()).toEqual([]);
    return counts;
  }

  it('a node with fast writes deletes 100 at a time, so that tasks are not delayed', () => {
    expect(Math.max(...deletedPerWrite(1))).toBe(100);
  });

  it('a node with slow writes still deletes 15,000 a second', () => {
    expect(20_000 / ((deletedPerWrite(40).length * 40) / 1000)).toBeGreaterThan(15_000);
  });
});

it('the runs of a past peak are deleted a few at a time, down to the exact count', () => {
  const history = new History({ retentionCount: 10 });
  for (let n = 0; n < 1_000; n++) history.end(`a=${n}`, 0);
  history.prune();
  history.passMs(MINUTE_MS - 1_000, 100);
  for (let steps = 0; steps < 1_000 && history.runsDeleted === 0; steps++) history.passMs(5, 5);
  history.passMs(100, 5);
  expect(history.runsDeleted).toBeLessThan(300);
  history.passMs(2_000, 5);
  expect(history.ids()).toHaveLength(10);
});

it.each([{ retentionMs: 30 * MINUTE_MS }, { retentionCount: 1 }, { retentionBytes: 2_500 }])(
  'with %o, a step stays for its undo until the workflow has ended',
  (options) => {
    const history = new History(options);
    const ended = exampleRun('saga=1+book', 'SUCCEEDED', 1, NOW_MS - 40 * MINUTE_MS);
    const task = { ...ended.task, executor: { kind: 'function', name: 'book', input: null } } as const;
    const step = { ...ended, task, canBeUndone: true, result: 'x'.repeat(40_000) };
    const then = [put(openKey('saga=1'), ''), put(doneKey(step.executionId), step)];
    history.write(withEndListed({ compare: [], then, else: [] }, step, true).then);
    history.end('a=1', 10);
    history.age();
    expect(history.prune(0, 'second')).toBe(true);
    expect(runIn(history.read(doneKey(step.executionId))[0]!)?.value.result).toBe(step.result);
    history.write([{ kind: 'delete', key: openKey('saga=1') }]);
    history.end('a=2', -30);
    history.age();
    history.prune(35, 'second');
    expect([history.ids(), history.ids(KEYS.ended)]).toEqual([['a=2'], ['a=2']]);
  },
);

it('a request for room is served once, although the watch has not shown its deletion yet', () => {
  let deletions = 0;
  const lagging = withCoordinatorHandlers(raftCoordinator, (handle, context, message) => {
    const [change] = message.then ?? [];
    if (change?.kind !== 'delete' || change.key !== KEYS.spaceWanted || ++deletions > 10) return handle(context);
    const results = [{ kind: 'delete', deleted: 1 }];
    context.reply({ type: 'txn-done', requestId: message.requestId, succeeded: true, revision: 1, results });
  });
  const history = new History({}, undefined, lagging);
  for (const count of [1, 2]) {
    history.write([put(KEYS.spaceWanted, '')]);
    history.passMs(200, 5);
    expect(deletions).toBe(count);
  }
});

it('runs whose timestamps are too early do not hold up the deletion of older runs', () => {
  const history = new History({ retentionCount: 10 });
  for (let n = 0; n < 300; n++) history.end(`old=${n}`, 0);
  history.prune();
  history.passMs(MINUTE_MS / 2, 100);
  // These end while the cluster time is an hour behind.
  for (let n = 0; n < 100; n++) history.end(`new=${n}`, 60);
  history.passMs(MINUTE_MS / 2 + 5_000, 10);
  expect(history.ids()).toHaveLength(110);
});
