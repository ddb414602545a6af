import * as fc from 'fast-check';
import { beforeEach, expect, test } from 'vitest';
import { sized } from '../../../test-support/long-run.fixture.js';
import type { CoordinatorAnswer, CoordinatorError } from '../../../protocols/coordinator/index.js';
import { raftCoordinator } from '../../../protocols/raft/coordinator/coordinator.js';
import { clock } from '../../clock/clock.js';
import { CLOCK_ACTOR } from '../../clock/cluster-time-user.js';
import type { TaskDefinition } from '../../model/task.js';
import { exampleRun, withCoordinatorHandlers } from '../../single-node.fixture.js';
import { DEFAULT_SCHEDULER_OPTIONS } from '../../options.js';
import { DelayedReads } from '../../delayed-reads.fixture.js';
import { cancelled, succeeded } from '../../model/run/run.js';
import { KEYS, lastPartOf } from '../../store/keys.js';
import { decodePlaced, moveOn, putInPlace, tokenOf } from '../../store/places.js';
import { dispatcher } from '../dispatcher.js';
import { WithWorkers } from '../dispatching.fixture.js';

/** A dispatcher with workers that receive runs but report a result only when the test calls `end`. */
class Cluster extends WithWorkers {
  constructor(params = DEFAULT_SCHEDULER_OPTIONS, coordinator = raftCoordinator) {
    const clockActor = { name: CLOCK_ACTOR, definition: clock, params };
    super(coordinator, clockActor, { name: 'dispatcher', definition: dispatcher, params });
    this.passMs(2_000, 20);
  }
  submit(runId: string, dueMs: number, task: Partial<TaskDefinition> = {}): void {
    const plain = exampleRun(runId, 'PENDING', dueMs);
    this.write(putInPlace({ ...plain, task: { ...plain.task, ...task } }, 1, 0));
  }
  openSlots(slots: number): void {
    this.announce('w', slots);
    this.passMs(1_000, 20);
  }
  end(runId: string): void {
    const entry = this.read(KEYS.work).find(({ key }) => lastPartOf(key) === runId)!;
    const placed = decodePlaced(entry)!;
    this.write(moveOn(placed, succeeded(placed.value.execution, 5_000, null)).then);
    this.passMs(500, 20);
  }
  /** Cancels `count` queued runs, starting at index `from`. */
  cancel(from: number, count: number): void {
    const waiting = this.read(KEYS.queued).map((entry) => decodePlaced(entry)!);
    const chosen = waiting.slice(from, from + count);
    for (const placed of chosen) this.write(moveOn(placed, cancelled(placed.value.execution, 5_000, '')).then);
  }
  /** Makes the dispatcher resign and win the next election, which resets its leadership state. */
  takeOver(): void {
    const elections = (): number =>
      this.node.observed.filter(({ observation }) => observation.type === 'dispatcher-active').length;
    const before = elections();
    this.tellDispatcher({ type: 'resign-now' });
    this.passMs(1_000, 20);
    expect(elections()).toBe(before + 1);
  }
  /** The ids of the assigned runs, in assignment order. */
  given(): readonly string[] {
    const tokens = this.read(KEYS.work).map((entry) => [tokenOf(decodePlaced(entry)!), lastPartOf(entry.key)] as const);
    return tokens.sort(([left], [right]) => left - right).map(([, runId]) => runId);
  }
}

let cluster: Cluster;
beforeEach(() => {
  cluster = new Cluster();
});

test('runs are assigned by priority, then by due time', () => {
  cluster.submit('plain=1', 10);
  cluster.submit('batch=1', 1, { priority: 1 });
  cluster.submit('urgent=2', 30, { priority: 9 });
  cluster.submit('urgent=1', 20, { priority: 9 });
  cluster.submit('plain=2', 5);
  cluster.openSlots(4);
  expect(cluster.given()).toEqual(['urgent=1', 'urgent=2', 'plain=2', 'plain=1']);
  cluster.openSlots(5);
  expect(cluster.given().at(-1)).toBe('batch=1');
});

test('every eighth assignment goes to the oldest due run', () => {
  cluster.submit('batch=1', 1, { priority: 1 });
  for (let n = 0; n < 20; n++) cluster.submit(`urgent=${n}`, 100 + n, { priority: 9 });
  cluster.openSlots(10);
  expect(cluster.given().indexOf('batch=1')).toBe(7);
});

test('a long queue is assigned completely, including runs added later', () => {
  for (let n = 0; n < 300; n++) cluster.submit(`urgent=${n}`, 100 + n, { priority: 9 });
  cluster.openSlots(400);
  expect(cluster.given()).toHaveLength(300);
  cluster.submit('urgent=300', 1, { priority: 9 });
  cluster.passMs(500, 20);
  expect(cluster.given()).toHaveLength(301);
});

test('a new dispatcher finds the first run of each queue', () => {
  for (let n = 0; n < 200; n++) cluster.submit(`urgent=${n}`, 100 + n, { priority: 9 });
  cluster.submit('batch=1', 1, { priority: 1 });
  cluster.submit('batch=2', 2, { priority: 2 });
  cluster.takeOver();
  cluster.openSlots(9);
  expect(cluster.given()).toEqual([...[0, 1, 2, 3, 4, 5, 6].map((n) => `urgent=${n}`), 'batch=1', 'urgent=7']);
});

test('a concurrency limit is enforced, and its backlog does not block other runs', () => {
  const limit = { key: 'customer-7', atOnce: 2 };
  for (let n = 0; n < 300; n++) cluster.submit(`held=${n}`, 1 + n, { limit, priority: 9 });
  cluster.submit('other=1', 1_000, { limit: { key: 'customer-8', atOnce: 1 } });
  cluster.submit('plain=1', 2_000);
  cluster.openSlots(20);
  expect(cluster.given()).toEqual(['held=0', 'held=1', 'other=1', 'plain=1']);
  cluster.end('held=0');
  expect(cluster.given()).toEqual(['held=1', 'other=1', 'plain=1', 'held=2']);
});

test('a new dispatcher counts the runs that are already running under a limit', () => {
  const limit = { key: 'customer-7', atOnce: 2 };
  cluster.openSlots(20);
  for (let n = 0; n < 9; n++) cluster.submit(`held=${n}`, 1 + n, { limit });
  cluster.passMs(1_000, 20);
  cluster.takeOver();
  expect(cluster.given()).toEqual(['held=0', 'held=1']);
  cluster.end('held=1');
  expect(cluster.given()).toEqual(['held=0', 'held=2']);
});

test('a rate limit is enforced in every period, even across a takeover', () => {
  cluster.openSlots(50);
  const limit = { key: 'host', starts: 4, perMs: 10_000 };
  for (let n = 0; n < 20; n++) cluster.submit(`paced=${n}`, 1 + n, { limit });
  cluster.passMs(3_000, 20);
  expect(cluster.given().length).toBeGreaterThan(0);
  cluster.passMs(12_500, 20);
  cluster.takeOver();
  cluster.passMs(17_500, 20);
  const startsMs = cluster.read(KEYS.work).map((entry) => decodePlaced(entry)!.value.execution.claim!.claimedMs);
  const inPeriods = startsMs.map((fromMs) => startsMs.filter((ms) => ms >= fromMs && ms < fromMs + limit.perMs).length);
  expect(Math.max(...inPeriods)).toBeLessThanOrEqual(4);
  expect(startsMs.length).toBeGreaterThanOrEqual(11);
});

test('a slot is reused as soon as its attempt ends', () => {
  for (const id of ['a', 'b', 'c']) cluster.submit(id, 1_000, { priority: 8 });
  cluster.openSlots(1);
  for (const [ended, next] of ['ab', 'bc']) {
    cluster.end(ended!);
    expect(cluster.given()).toEqual([next]);
  }
});

test('a queue continues immediately after all its in-memory entries are cancelled, and when it is refilled', () => {
  const limit = { key: 'customer-7', atOnce: 500 };
  for (let n = 0; n < 200; n++) cluster.submit(`a=${n}`, 1 + n, { limit });
  for (let n = 0; n < 200; n++) cluster.submit(`b=${n}`, 1 + n, { limit, priority: 9 });
  cluster.cancel(200, 200);
  cluster.cancel(0, 130);
  cluster.submit('b=again', 1_000, { limit, priority: 9 });
  cluster.openSlots(100);
  expect(cluster.given()).toHaveLength(71);
});

/** Submits a run to an idle cluster. The watch on the queues ends with `error` instead of reporting that run. */
function submitAsWatchEnds(error: CoordinatorError): Cluster {
  let hasEnded = false;
  const coordinator = withCoordinatorHandlers(raftCoordinator, (handle, context) => {
    const send = (to: typeof context.sender, message: CoordinatorAnswer): void => {
      if (hasEnded || message.type !== 'watch-events' || !message.events[0]?.entry.key.startsWith(KEYS.queued))
        return context.send(to, message);
      hasEnded = true;
      context.send<CoordinatorAnswer>(to, { type: 'watch-ended', watchId: message.watchId, error });
    };
    handle(Object.create(context, { send: { value: send } }) as typeof context);
  });
  const idle = new Cluster(DEFAULT_SCHEDULER_OPTIONS, coordinator);
  idle.openSlots(1);
  idle.submit('missed=1', 1, { priority: 9 });
  return idle;
}

test('the queues are read again immediately when compaction ends their watch', () => {
  const compacted = submitAsWatchEnds('compacted');
  compacted.passMs(50);
  expect(compacted.given()).toEqual(['missed=1']);
});

test('the queues are read again after a delay when another error ends their watch', () => {
  const unavailable = submitAsWatchEnds('unavailable');
  unavailable.passMs(50);
  expect(unavailable.given()).toEqual([]);
  unavailable.passMs(1_000, 20);
  expect(unavailable.given()).toEqual(['missed=1']);
});

const happening = fc.oneof(
  fc.record({
    kind: fc.constant('submit'),
    queue: fc.nat(2),
    count: fc.integer({ min: 1, max: 40 }),
    dueMs: fc.nat(99),
  }),
  fc.record({ kind: fc.constant('cancel'), from: fc.nat(8), count: fc.nat(12) }),
  fc.record({ kind: fc.constant('slots'), count: fc.integer({ min: 1, max: 12 }) }),
  fc.record({ kind: fc.constant('answer'), index: fc.nat(3) }),
  fc.record({ kind: fc.constant('read-all') }),
);

test('no run stays queued while slots are free, even if pages arrive late or out of order', async () => {
  const run = (happenings: readonly (typeof happening extends fc.Arbitrary<infer T> ? T : never)[]): void => {
    const readings = new DelayedReads();
    const tight = new Cluster({ ...DEFAULT_SCHEDULER_OPTIONS, dueInMemory: 8 }, readings.of(raftCoordinator));
    readings.isKeptBack = (found) => found.every(({ key }) => key.startsWith(KEYS.queued));
    let slots = 0;
    for (const [step, one] of happenings.entries()) {
      if (one.kind === 'cancel') tight.cancel(one.from, one.count);
      else if (one.kind === 'slots') tight.announce('w', (slots += one.count));
      else if (one.kind === 'answer') readings.release(one.index);
      else if (one.kind === 'read-all') tight.tellDispatcher({ type: 'watch-queues' });
      else
        for (let n = 0; n < one.count; n++) tight.submit(`a=${step}-${n}`, one.dueMs + n, { priority: 6 + one.queue });
      tight.read(KEYS.work);
      tight.passMs(3);
    }
    readings.isKeptBack = () => false;
    readings.release();
    tight.openSlots(2_000);
    tight.passMs(1_000, 20);
    expect(tight.read(KEYS.queued).map(({ key }) => key)).toEqual([]);
  };
  await fc.assert(fc.property(fc.array(happening, { minLength: 8, maxLength: 30 }), run), {
    numRuns: sized(30, 1_000),
  });
});
