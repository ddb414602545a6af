import { beforeEach, expect, test } from 'vitest';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import { clock } from '../clock/clock.js';
import { CLOCK_ACTOR } from '../clock/cluster-time-user.js';
import type { TaskDefinition } from '../model/task.js';
import { exampleRun } from '../single-node.fixture.js';
import { DEFAULT_SCHEDULER_OPTIONS as params } from '../options.js';
import { ownerOf, ringOf } from '../model/routing/ring.js';
import { cancelled, succeeded } from '../model/run/run.js';
import { cancelInPlace, holdIn, releaseHold } from '../store/cancellation-hold.js';
import { KEYS, quotaKey, workerKey, workflowEventKey } from '../store/keys.js';
import { put } from '../store/operations.js';
import { decodePlaced, moveOn, putInPlace } from '../store/places.js';
import { ROLLOUT_CONTROLLER_ACTOR } from '../requests/rollouts.js';
import { rolloutController } from '../rollouts/controller.js';
import { dispatcher } from './dispatcher.js';
import { WithWorkers } from './dispatching.fixture.js';

/** A dispatcher with workers that report a result only when the test calls `end`. */
class Cluster extends WithWorkers {
  #dueMs = 0;

  constructor() {
    super(
      raftCoordinator,
      { name: CLOCK_ACTOR, definition: clock, params },
      { name: 'dispatcher', definition: dispatcher, params },
      { name: ROLLOUT_CONTROLLER_ACTOR, definition: rolloutController, params },
    );
    this.passMs(2_000, 20);
  }
  submit(taskId: string, task: Partial<TaskDefinition> = {}, count = 1): void {
    const plain = Array.from({ length: count }, (_, n) => exampleRun(`${taskId}=${n}`, 'PENDING', ++this.#dueMs));
    this.write(plain.flatMap((one) => putInPlace({ ...one, task: { ...one.task, ...task } }, 1, 0)));
  }
  end(place: string): void {
    const placed = decodePlaced(this.read(KEYS.work + place)[0]!)!;
    this.write(moveOn(placed, succeeded(placed.value.execution, 5_000, null)).then);
  }
  takeOver(): void {
    this.tellDispatcher({ type: 'resign-now' });
    this.passMs(1_000, 20);
    expect(this.node.observed.filter(({ observation }) => observation.type === 'dispatcher-active')).toHaveLength(2);
  }
  /** Waits briefly, then returns the assigned runs as `worker/runId`. */
  given(): readonly string[] {
    this.passMs(400, 10);
    return this.read(KEYS.work).map(({ key }) => key.slice(KEYS.work.length));
  }
}

let cluster: Cluster;
beforeEach(() => {
  cluster = new Cluster();
});

test('labels, queues and node names each restrict the eligible workers', () => {
  cluster.announce('eu', 5, { labels: ['gpu', 'region=eu'] });
  cluster.announce('us', 20, { labels: ['region=us'] });
  cluster.announce('mail', 50, { queues: ['mail'] });
  cluster.submit('nowhere', { route: { labels: ['gpu', 'region=us'] } });
  cluster.submit('value', { route: { labels: ['region=eu'] } });
  cluster.submit('name', { route: { labels: ['region'] } });
  cluster.submit('queue', { route: { queue: 'mail' } });
  cluster.submit('node', { route: { node: 'eu' } });
  cluster.submit('plain');
  expect(cluster.given()).toEqual(['eu/node=0', 'eu/value=0', 'mail/queue=0', 'us/name=0', 'us/plain=0']);
});

test.each([{}, { limit: { key: 'shared', atOnce: 3 } }])(
  'with %j, other runs overtake a large backlog that waits for a busy worker',
  (task) => {
    cluster.submit('shell', { ...task, executor: { kind: 'shell', command: 'true' } }, 1_100);
    cluster.submit('plain', task);
    cluster.announce('b', 1, { types: ['shell'] });
    cluster.announce('a', 1, { types: ['function noop'] });
    expect(cluster.given()).toEqual(['a/plain=0', 'b/shell=0']);
    cluster.announce('b', 2, { types: ['shell'] });
    expect(cluster.given()).toEqual(['a/plain=0', 'b/shell=0', 'b/shell=1']);
    expect(cluster.read(KEYS.work).map((entry) => decodePlaced(entry)?.value.execution.attempt)).toEqual([1, 1, 1]);
  },
);

test('a command that no worker allows waits for one that does, with or without a route', () => {
  const executor = { kind: 'shell', command: 'true' } as const;
  cluster.announce('a', 5, { types: ['http'] });
  cluster.announce('reserved', 9, { queues: ['mail'] });
  cluster.submit('patient', { executor, route: {} });
  cluster.submit('unrouted', { executor });
  expect(cluster.given()).toEqual([]);
  cluster.announce('b', 5, { types: ['shell'] });
  expect(cluster.given()).toEqual(['b/patient=0', 'b/unrouted=0']);
});

test('a new worker gets its runs even if they are behind runs that match no worker', () => {
  for (const label of ['x', 'y', 'z']) cluster.submit(label, { route: { labels: [label] } });
  expect(cluster.given()).toEqual([]);
  cluster.announce('a', 5, { labels: ['z'] });
  expect(cluster.given()).toEqual(['a/z=0']);
});

test('runs that wait for a busy worker get its next slot in priority order', () => {
  cluster.announce('busy', 1);
  cluster.announce('idle', 1);
  cluster.submit('early', { route: { node: 'busy' } }, 2);
  expect(cluster.given()).toEqual(['busy/early=0']);
  cluster.submit('urgent', { route: { node: 'busy' }, priority: 9 });
  cluster.end('busy/early=0');
  expect(cluster.given()).toEqual(['busy/urgent=0']);
  cluster.end('busy/urgent=0');
  expect(cluster.given()).toEqual(['busy/early=1']);
});

test('a shard moves to its new owner only after the old owner has finished, even across a takeover', () => {
  const route = { shard: [...'abcdefgh'].find((key) => ownerOf(ringOf(['old', 'new']), key) === 'new')! };
  cluster.announce('old', 5);
  cluster.submit('first', { route }, 2);
  expect(cluster.given()).toEqual(['old/first=0', 'old/first=1']);
  cluster.announce('new', 5);
  cluster.submit('second', { route });
  cluster.submit('acme:own', { route });
  cluster.takeOver();
  cluster.end('old/first=0');
  expect(cluster.given()).toEqual(['new/acme:own=0', 'old/first=1']);
  cluster.end('old/first=1');
  expect(cluster.given()).toEqual(['new/acme:own=0', 'new/second=0']);
});

test('a shard stays with its old owner until a cancelled attempt has stopped', () => {
  const route = { shard: [...'abcdefgh'].find((key) => ownerOf(ringOf(['old', 'new']), key) === 'new')! };
  cluster.announce('old', 5);
  cluster.submit('first', { route });
  expect(cluster.given()).toEqual(['old/first=0']);
  cluster.announce('new', 5);
  cluster.submit('second', { route });
  const placed = decodePlaced(cluster.read(KEYS.work)[0]!)!;
  cluster.write(cancelInPlace(placed, cancelled(placed.value.execution, 5_000, 'by hand'), true).then);
  expect(cluster.given()).toEqual(['old/first=0']);
  cluster.takeOver();
  expect(cluster.given()).toEqual(['old/first=0']);
  cluster.write(releaseHold(holdIn(cluster.read(KEYS.work)[0]!)!, false).then);
  expect(cluster.given()).toEqual(['new/second=0']);
});

test("a saga's cancelled step counts as cut off if its worker is lost while it finishes", () => {
  cluster.announce('w', 5);
  cluster.submit('charge');
  expect(cluster.given()).toHaveLength(1);
  const placed = decodePlaced(cluster.read(KEYS.work)[0]!)!;
  const step = { ...placed.value.execution, isInSaga: true, stepsBefore: {} };
  const inSaga = { ...placed, value: { ...placed.value, execution: step } };
  cluster.write(cancelInPlace(inSaga, cancelled(step, 5_000, 'by hand'), true).then);
  cluster.write([{ kind: 'delete', key: workerKey('w') }]);
  cluster.passMs(5_000, 20);
  expect(JSON.stringify(cluster.read(workflowEventKey(step.executionId)))).toContain('"isCutOff":true');
});

test('a shard that returns to the worker running its attempts continues immediately', () => {
  const route = { shard: [...'abcdefgh'].find((key) => ownerOf(ringOf(['old', 'new']), key) === 'new')! };
  cluster.announce('old', 5);
  cluster.submit('first', { route });
  expect(cluster.given()).toEqual(['old/first=0']);
  cluster.announce('new', 5);
  cluster.submit('second', { route });
  expect(cluster.given()).toEqual(['old/first=0']);
  cluster.write([{ kind: 'delete', key: workerKey('new') }]);
  expect(cluster.given()).toEqual(['old/first=0', 'old/second=0']);
});

test('a quota applies only to its namespace, in addition to a limit and across a takeover, until it is raised', () => {
  cluster.write([put(quotaKey('acme'), { atOnce: 2 })]);
  cluster.submit('acme:limited', { limit: { key: 'acme:crm', atOnce: 1 } }, 3);
  cluster.submit('acme:plain', {}, 3);
  cluster.submit('zeta:plain');
  cluster.announce('w', 20);
  const given = cluster.given();
  expect(given).toEqual(['w/acme:limited=0', 'w/acme:plain=0', 'w/zeta:plain=0']);
  cluster.takeOver();
  expect(cluster.given()).toEqual(given);
  cluster.write([put(quotaKey('acme'), { atOnce: 9 })]);
  expect(cluster.given()).toEqual([...given, 'w/acme:plain=1', 'w/acme:plain=2'].sort());
});

test("a namespace's starts are spread over the quota period, across all queues", () => {
  cluster.write([put(quotaKey('acme'), { starts: 2, perMs: 2_000 })]);
  for (const priority of [3, 5, 7]) cluster.submit(`acme:p${priority}`, { priority }, 5);
  cluster.announce('w', 20);
  expect(cluster.given()).toHaveLength(1);
  cluster.passMs(2_800, 20);
  expect(cluster.given()).toHaveLength(4);
});

test('a version is rolled back once it has crashed enough workers, however many attempts each one had', () => {
  const version = { name: 'v2', executor: { kind: 'function', name: 'next', input: null }, weight: 100 } as const;
  const rollout = { name: 'pay', stable: 'v1', versions: [version], rollBack: { window: 20, failures: 2, slow: 5 } };
  cluster.submit('pay', { rollout }, 3);
  const versionsUntilCrash = (worker: string): readonly unknown[] => {
    cluster.announce(worker, 5);
    expect(cluster.given()).toHaveLength(3);
    const versions = cluster.read(KEYS.work).map((entry) => decodePlaced(entry)?.value.execution.versions?.at(-1));
    cluster.write([{ kind: 'delete', key: workerKey(worker) }]);
    cluster.passMs(10_000, 20);
    return [...new Set(versions)];
  };
  expect(['a', 'b', 'c'].flatMap(versionsUntilCrash)).toEqual(['v2', 'v2', 'v1']);
});
