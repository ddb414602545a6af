import { beforeEach, expect, test } from 'vitest';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import { clock } from '../clock/clock.js';
import { CLOCK_ACTOR } from '../clock/cluster-time-user.js';
import type { TaskDefinition } from '../definitions/task.js';
import { execution, LonelyNode } from '../lonely-node.fixture.js';
import { DEFAULT_SCHEDULER_OPTIONS } from '../options.js';
import { succeeded } from '../store/execution.js';
import { KEYS, lastPartOf, workerKey } from '../store/keys.js';
import { put } from '../store/operations.js';
import { decodePlaced, moveOn, putInPlace, tokenOf } from '../store/places.js';
import { dispatcher } from './dispatcher.js';

const params = DEFAULT_SCHEDULER_OPTIONS;

/** A dispatcher, and workers that are given executions and never report. */
class Cluster extends LonelyNode {
  constructor() {
    const clockActor = { name: CLOCK_ACTOR, definition: clock, params };
    super(raftCoordinator, clockActor, { name: 'dispatcher', definition: dispatcher, params });
    this.write([put(KEYS.clusterVersion, { version: 5 }), put(KEYS.allAssigned, {})]);
    this.passMs(2_000, 20);
  }
  submit(executionId: string, dueMs: number, task: Partial<TaskDefinition> = {}): void {
    const plain = execution(executionId, 'PENDING', dueMs);
    this.write(putInPlace({ ...plain, task: { ...plain.task, ...task } }, 1, 0, 'packed'));
  }
  openSlots(slots: number): void {
    this.write([put(workerKey('w'), { session: 's', slots })]);
    this.passMs(1_000, 20);
  }
  /** Its worker reports that it is done. */
  end(executionId: string): void {
    const entry = this.read(KEYS.work).find(({ key }) => lastPartOf(key) === executionId)!;
    const placed = decodePlaced(entry)!;
    this.write(moveOn(placed, succeeded(placed.value.execution, 5_000, null)).then);
    this.passMs(500, 20);
  }
  /** Another dispatcher, who knows nothing, is elected. */
  takeOver(): void {
    const elections = (): number =>
      this.node.observed.filter(({ observation }) => observation.type === 'dispatcher-active').length;
    const before = elections();
    this.node.tell('n1/dispatcher', { type: 'resign-now' }, { sequence: 100_000 + before });
    this.passMs(1_000, 20);
    expect(elections()).toBe(before + 1);
  }
  /** The ids of what was given out, the first first. */
  given(): readonly string[] {
    const tokens = this.read(KEYS.work).map((entry) => [tokenOf(decodePlaced(entry)!), lastPartOf(entry.key)] as const);
    return tokens.sort(([left], [right]) => left - right).map(([, executionId]) => executionId);
  }
}

let cluster: Cluster;
beforeEach(() => {
  cluster = new Cluster();
});

test('what is more urgent is given out first, then what has been due longer', () => {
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

test('every eighth turn is that of what has been due the longest', () => {
  cluster.submit('batch=1', 1, { priority: 1 });
  for (let n = 0; n < 20; n++) cluster.submit(`urgent=${n}`, 100 + n, { priority: 9 });
  cluster.openSlots(10);
  expect(cluster.given().indexOf('batch=1')).toBe(7);
});

test('a queue is given out whole, however long it is, and also what comes to it later', () => {
  for (let n = 0; n < 300; n++) cluster.submit(`urgent=${n}`, 100 + n, { priority: 9 });
  cluster.openSlots(400);
  expect(cluster.given()).toHaveLength(300);
  cluster.submit('urgent=300', 1, { priority: 9 });
  cluster.passMs(500, 20);
  expect(cluster.given()).toHaveLength(301);
});

test('whoever takes over finds the first of each queue', () => {
  for (let n = 0; n < 200; n++) cluster.submit(`urgent=${n}`, 100 + n, { priority: 9 });
  cluster.submit('batch=1', 1, { priority: 1 });
  cluster.submit('batch=2', 2, { priority: 2 });
  cluster.takeOver();
  cluster.openSlots(9);
  expect(cluster.given()).toEqual([...[0, 1, 2, 3, 4, 5, 6].map((n) => `urgent=${n}`), 'batch=1', 'urgent=7']);
});

test('no more run of one limit than it allows, and what it holds back keeps nobody else waiting', () => {
  const limit = { key: 'customer-7', atOnce: 2 };
  for (let n = 0; n < 300; n++) cluster.submit(`held=${n}`, 1 + n, { limit, priority: 9 });
  cluster.submit('other=1', 1_000, { limit: { key: 'customer-8', atOnce: 1 } });
  cluster.submit('plain=1', 2_000);
  cluster.openSlots(20);
  expect(cluster.given()).toEqual(['held=0', 'held=1', 'other=1', 'plain=1']);
  cluster.end('held=0');
  expect(cluster.given()).toEqual(['held=1', 'other=1', 'plain=1', 'held=2']);
});

test('whoever takes over counts what runs under a limit', () => {
  const limit = { key: 'customer-7', atOnce: 2 };
  cluster.openSlots(20);
  for (let n = 0; n < 9; n++) cluster.submit(`held=${n}`, 1 + n, { limit });
  cluster.passMs(1_000, 20);
  cluster.takeOver();
  expect(cluster.given()).toEqual(['held=0', 'held=1']);
  cluster.end('held=1');
  expect(cluster.given()).toEqual(['held=0', 'held=2']);
});

test('under a rate no more begin in its period than it allows, also when another dispatcher takes over', () => {
  cluster.openSlots(50);
  const limit = { key: 'host', starts: 4, perMs: 10_000 };
  for (let n = 0; n < 20; n++) cluster.submit(`paced=${n}`, 1 + n, { limit });
  cluster.passMs(3_000, 20);
  expect(cluster.given().length).toBeGreaterThan(0);
  const begun: number[] = [];
  for (let passedMs = 0; passedMs < 30_000; passedMs += 500) {
    cluster.passMs(500, 20);
    if (passedMs === 12_000) cluster.takeOver();
    begun.push(cluster.given().length);
  }
  const inPeriods = begun.slice(20).map((count, index) => count - (begun[index] ?? 0));
  expect(Math.max(...inPeriods)).toBeLessThanOrEqual(4);
  expect(begun.at(-1)).toBeGreaterThanOrEqual(11);
});

test('a slot whose work has ended is free at once', () => {
  for (const id of ['a', 'b', 'c']) cluster.submit(id, 1_000, { priority: 8 });
  cluster.openSlots(1);
  for (const [ended, next] of ['ab', 'bc']) {
    cluster.end(ended!);
    expect(cluster.given()).toEqual([next]);
  }
});
