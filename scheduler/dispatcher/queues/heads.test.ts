import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { KeyValue } from '../../../protocols/coordinator/index.js';
import type { TaskDefinition } from '../../model/task.js';
import { exampleRun } from '../../single-node.fixture.js';
import { limitKeyOfQueue, queueOf } from '../../store/keys.js';
import { putInPlace } from '../../store/places.js';
import {
  countTurn,
  holdBack,
  moveHead,
  newQueues,
  queueInTurn,
  releaseOlder,
  releaseQueues,
  releaseWorkerGates,
  setTime,
  type Queue,
} from './heads.js';

/** Queues that hold all their runs in memory. */
class Backlog {
  readonly queues = newQueues();
  #dueMs = 0;

  add(taskId: string, fields: Partial<TaskDefinition>, count: number): void {
    for (let left = count; left > 0; left--) {
      const run = exampleRun(`${taskId}=${++this.#dueMs}`, 'PENDING', this.#dueMs);
      const entry = putInPlace({ ...run, task: { ...run.task, ...fields } }, 1, 0)[0] as unknown as KeyValue;
      const prefix = queueOf(entry.key);
      const empty = { endKey: '', readsInFlight: 0, pageSize: 0, firstKey: '', known: null, head: '', flow: null };
      const queue: Queue = this.queues.byPrefix.get(prefix) ?? {
        ...empty,
        entries: [],
        limitKey: limitKeyOfQueue(prefix),
        gate: '',
        atGate: 'passed',
      };
      this.queues.byPrefix.set(prefix, queue);
      queue.entries.push(entry);
      moveHead(this.queues, prefix, queue);
    }
    setTime(this.queues, this.#dueMs);
  }

  /** Starts the next run that has no gate, and returns its task id. */
  start(gateOf: (queue: Queue) => string = () => ''): string | undefined {
    const head = queueInTurn(this.queues, 5);
    if (head === undefined) return undefined;
    const { prefix } = head;
    const queue = this.queues.byPrefix.get(prefix)!;
    if (gateOf(queue) !== '') {
      holdBack(this.queues, prefix, gateOf(queue));
      return this.start(gateOf);
    }
    if (releaseOlder(this.queues, head)) return this.start(gateOf);
    countTurn(this.queues, prefix);
    const { key } = queue.entries.shift()!;
    moveHead(this.queues, prefix, queue);
    return /([^/]*)=\d+$/.exec(key)![1];
  }

  startMany(count: number, gateOf?: (queue: Queue) => string): string {
    return Array.from({ length: count }, () => this.start(gateOf)).join('');
  }

  /** Adds runs whose task id is their fairness key. */
  addKeyed(fairnessKey: string, limitKey: string, count: number, fairnessWeight = 1): void {
    this.add(fairnessKey, { fairnessKey, fairnessWeight, ...(limitKey !== '' && { limit: { key: limitKey } }) }, count);
  }

  /** Like `start`, for runs under a limit of one. */
  startThroughGate(): string | undefined {
    for (let head; (head = queueInTurn(this.queues, 5));) holdBack(this.queues, head.prefix, 'limit');
    releaseQueues(this.queues, ['limit']);
    return this.start();
  }
}

const atFullLimit = ({ limitKey }: Queue): string => limitKey;

const tenants = fc.array(
  fc.record({ weight: fc.integer({ min: 1, max: 7 }), queues: fc.integer({ min: 1, max: 3 }) }),
  {
    minLength: 2,
    maxLength: 4,
  },
);

test('tenants that have waiting runs get starts by weight, whatever their numbers of queues', async () => {
  await fc.assert(
    fc.property(tenants, fc.boolean(), fc.boolean(), (all, areNamespaces, isLimited) => {
      const backlog = new Backlog();
      const start = (): number => Number.parseInt((isLimited ? backlog.startThroughGate() : backlog.start())!);
      for (const [tenant, { weight, queues }] of all.entries()) {
        if (areNamespaces) backlog.queues.weights.set(String(tenant), weight);
        for (let queue = 0; queue < queues; queue++) {
          if (areNamespaces) backlog.add(`${tenant}:a`, { fairnessKey: `k${queue}` }, 40);
          else
            backlog.add(
              `${tenant}`,
              { fairnessKey: `k${tenant}`, fairnessWeight: weight, limit: { key: `l${queue}` } },
              40,
            );
        }
        // Tenants that come later must neither catch up on these starts nor wait for the rest of the backlog.
        for (let early = 0; early < 3; early++) start();
      }
      const turns = all.map(() => 0);
      for (let step = 0; step < 25; step++) {
        const tenant = start();
        turns[tenant]! += 1 / all[tenant]!.weight;
        for (const [other, { weight }] of all.entries())
          expect(turns[tenant]! - turns[other]!).toBeLessThan(1 / all[tenant]!.weight + 1 / weight + 1e-9);
      }
    }),
    { numRuns: 25 },
  );
});

test('a stream of new fairness keys does not starve an old one, and leaves nothing behind', () => {
  const backlog = new Backlog();
  backlog.add('old', { fairnessKey: 'old' }, 10);
  const started = Array.from({ length: 20 }, (_, index) => {
    backlog.add('new', { fairnessKey: `new-${index}` }, 1);
    return backlog.start();
  });
  expect(started.slice(10)).toContain('old');
  while (backlog.startThroughGate() !== undefined);
  const { byPrefix, due, held, dueCount } = backlog.queues;
  expect([byPrefix.size, due.size, held.size, dueCount]).toEqual([0, 0, 0, 0]);
});

test('when the clock goes back, only the runs with an order key stay due', () => {
  const backlog = new Backlog();
  backlog.add('fair', { fairnessKey: 'k' }, 1);
  backlog.add('ordered', { orderKey: 'k' }, 2);
  const first = backlog.start();
  backlog.add('fair', { fairnessKey: 'k' }, 1);
  setTime(backlog.queues, 0);
  const early = [backlog.start(), backlog.start(), backlog.start()].filter((id) => id !== undefined);
  expect([first, ...early].filter((id) => id === 'ordered')).toHaveLength(2);
  expect(early).not.toContain('fair');
});

test("a namespace's new weight applies to the queues that already wait", () => {
  const backlog = new Backlog();
  for (const namespace of [0, 1])
    for (let key = 0; key < 40; key++) backlog.add(`${namespace}:a`, { fairnessKey: `k${key}` }, 1);
  backlog.queues.weights.set('1', 3);
  const started = Array.from({ length: 42 }, () => Number.parseInt(backlog.start()!));
  expect(started.filter((namespace) => namespace === 1).length).toBe(31);
});

/** The largest lead of `ahead` over `behind` in any part of `starts`, in turns. */
function largestLead(starts: readonly number[], weights: readonly number[], ahead: number, behind: number): number {
  let [lead, largest] = [0, 0];
  for (const tenant of starts) {
    if (tenant === ahead) lead += 1 / weights[ahead]!;
    if (tenant === behind) lead = Math.max(0, lead - 1 / weights[behind]!);
    largest = Math.max(largest, lead);
  }
  return largest;
}

test('tenants under a limit keep their shares while the limit fills and empties beside other work', async () => {
  const allWeights = fc.array(fc.integer({ min: 1, max: 5 }), { minLength: 3, maxLength: 5 });
  const phase = fc.record({
    whileFull: fc.nat(4),
    withRoom: fc.oneof(fc.nat(2), fc.nat(12)),
    arrivals: fc.nat(3),
    releases: fc.integer({ min: 1, max: 2 }),
  });
  await fc.assert(
    fc.property(
      allWeights,
      fc.boolean(),
      fc.array(phase, { minLength: 8, maxLength: 8 }),
      (weights, areNamespaces, phases) => {
        const backlog = new Backlog();
        const starts: number[] = [];
        const arrivedAt: number[] = [];
        // Tenant 0 has no limit.
        const arrive = (): void => {
          const tenant = arrivedAt.push(starts.length) - 1;
          const limit = tenant > 0 && { limit: { key: 'api' } };
          backlog.queues.weights.set(String(tenant), weights[tenant]!);
          if (areNamespaces) backlog.add(`${tenant}:a`, { ...limit }, 128);
          else backlog.add(`${tenant}`, { fairnessKey: `k${tenant}`, fairnessWeight: weights[tenant]!, ...limit }, 128);
        };
        arrive();
        for (const { whileFull, withRoom, arrivals, releases } of phases) {
          for (let left = arrivals; left > 0 && arrivedAt.length < weights.length; left--) arrive();
          starts.push(...Array.from(backlog.startMany(whileFull, atFullLimit), Number));
          const roomFrom = starts.length;
          for (let left = releases; left > 0; left--) releaseQueues(backlog.queues, ['api']);
          starts.push(...Array.from(backlog.startMany(withRoom), Number));
          for (const ahead of arrivedAt.keys())
            for (const behind of arrivedAt.keys()) {
              const from = ahead === 0 ? roomFrom : arrivedAt[behind];
              const bound = 1 / weights[ahead]! + 1 / weights[behind]!;
              expect(
                largestLead(starts.slice(from), weights, ahead, behind),
                `${ahead} over ${behind} in ${starts.join('')}`,
              ).toBeLessThan(bound + 1e-9);
            }
        }
      },
    ),
    { numRuns: 100 },
  );
});

test('keys that are blocked elsewhere do not postpone a backlog by passing through its limit', () => {
  const backlog = new Backlog();
  backlog.addKeyed('b', 'api', 50);
  backlog.addKeyed('u', '', 50);
  for (let key = 0; key < 20; key++) backlog.addKeyed(`${key}`, 'full', 1);
  backlog.startMany(10, ({ limitKey }) => (limitKey === 'full' ? limitKey : ''));
  for (let key = 0; key < 20; key++) {
    backlog.addKeyed(`${key}`, 'api', 1);
    backlog.start();
  }
  expect(backlog.startMany(30)).not.toContain('uuu');
});

test('a queue that is unblocked late does not postpone the other keys of its limit', () => {
  const backlog = new Backlog();
  backlog.addKeyed('a', 'older', 20);
  for (const key of 'ac') backlog.addKeyed(key, 'api', 100);
  backlog.addKeyed('u', '', 100);
  backlog.startMany(6, atFullLimit);
  releaseQueues(backlog.queues, ['older', 'api']);
  backlog.addKeyed('b', 'api', 100);
  expect(backlog.startMany(120).replaceAll('a', '')).not.toContain('uuu');
});

test('keys that wait for workers and for their limit in turn get starts by weight', () => {
  const backlog = new Backlog();
  backlog.addKeyed('b', 'api', 100);
  backlog.addKeyed('c', 'api', 100, 5);
  backlog.addKeyed('u', '', 200);
  let starts = '';
  for (let cycle = 0; cycle < 30; cycle++) {
    for (const gate of ['workers', 'api']) {
      backlog.startMany(2, ({ limitKey }) => limitKey && gate);
      releaseQueues(backlog.queues, [gate]);
    }
    starts += backlog.startMany(2);
  }
  expect(starts).toMatch(/^(c{4,6}b)+c{0,6}$/);
});

test("a tenant's run that has waited for a worker starts before its newer runs", () => {
  const backlog = new Backlog();
  for (const fairnessKey of 'abc') backlog.add(fairnessKey, { fairnessKey }, 1);
  backlog.start(() => 'workers');
  backlog.add('C', { fairnessKey: 'c', fairnessWeight: 9, limit: { key: 'other' } }, 2);
  backlog.add('A', { fairnessKey: 'a', limit: { key: 'other' } }, 1);
  expect(backlog.startMany(2)).toBe('CA');
  releaseWorkerGates(backlog.queues, ['workers']);
  expect(backlog.startMany(4)).toMatch(/c.*C/);
  expect(backlog.queues.cleared.size).toBe(0);
});
