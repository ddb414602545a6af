import type { ActorSpec } from '../../../runtime/actor/actor.js';
import type { Random } from '../../../runtime/ports.js';
import { pickOne } from '../../../sim/faults/draws.js';
import type { Setup, WorkItem } from '../../../sim/index.js';
import { LEADER_WATCHER, leaderWatcher } from './leader-watcher.js';
import { lockWorker, type LockWorkerParams } from './lock-worker.js';
import { rangeWatcher, type RangeWatcherParams } from './range-watcher.js';
import { registerClient, REGISTER_PREFIX } from './register-client.js';
import { treeClient, type TreeParams } from './tree-client.js';
import { watcher } from './watcher.js';

/** The settings of the test clients that run on each node and send requests to the lease store. */
export type StoreUse = {
  /**
   * The settings of the client that competes for the lock. `proclaimsEvery` is absent from artifacts saved by older
   * versions.
   */
  readonly worker: LockWorkerParams;
  /**
   * The settings of `rangeWatcher` and `treeClient`. Artifacts saved by older versions lack them. A client without
   * settings is not started.
   */
  readonly range?: RangeWatcherParams;
  readonly tree?: TreeParams;
};

/**
 * Each member runs a lock worker, a register client and a watcher. The first member also runs a tree client, and the
 * second a range watcher.
 */
export function usersOfStore(
  node: string,
  members: readonly string[],
  { worker, range, tree }: StoreUse,
): readonly ActorSpec[] {
  return [
    { name: 'worker', definition: lockWorker, params: worker },
    { name: 'client', definition: registerClient, params: null },
    { name: 'watcher', definition: watcher, params: { watchesAll: node === members[0] } },
    ...(worker.proclaimsEvery === undefined ? [] : [{ name: LEADER_WATCHER, definition: leaderWatcher, params: null }]),
    ...(node === members[0] && tree !== undefined ? [{ name: 'tree', definition: treeClient, params: tree }] : []),
    ...(node === members[1] && range !== undefined
      ? [{ name: 'range-watcher', definition: rangeWatcher, params: range }]
      : []),
  ];
}

export function drawUse(
  random: Random,
  sink: string,
  writeEveryMs: readonly [number, ...number[]] = [10, 60, 250],
): StoreUse {
  return {
    worker: {
      sink,
      holdMs: pickOne(random, [300, 1000, 3000]),
      writeEveryMs: pickOne(random, writeEveryMs),
      restMs: pickOne(random, [10, 200, 1000]),
      triesEvery: pickOne(random, [0, 2, 3]),
      proclaimsEvery: pickOne(random, [0, 3, 10]),
    },
    tree: { actEveryMs: pickOne(random, [300, 700, 1500]) },
    range: {
      from: pickOne(random, ['', 'leased/2', 'members/n2']),
      end: pickOne(random, ['members/n3', 'register/2']),
      without: pickOne<readonly ('put' | 'delete')[]>(random, [[], ['put'], ['delete']]),
      previous: random.between(0, 2) > 0,
    },
  };
}

/**
 * Returns the largest clock drift, in ppm, at which leases are still safe. A client treats its lease as expired early,
 * by a fraction m of the TTL (`clockMarginPercent`). In the worst case the client's clock is slow by d and the store's
 * clock is fast by d. The client still gives up the lease first if (1 - m)(1 + d) <= 1 - d, that is d <= m / (2 - m).
 * The result is 1% lower to allow for rounding.
 */
export function bearableDriftPpm(clockMarginPercent: number): number {
  return Math.floor((clockMarginPercent * 990_000) / (200 - clockMarginPercent));
}

/**
 * Returns `clockMarginPercent`. A client treats its lease as expired early, by this percentage of the TTL. All nodes
 * use the same value.
 */
export function marginOf({ nodes }: Setup): number {
  const params = nodes[0]?.params as {
    readonly coordinator?: { readonly member?: { readonly clockMarginPercent: number } };
  };
  return params.coordinator?.member?.clockMarginPercent ?? 0;
}

/** The operations that members perform besides locking. Repeated entries are chosen more often. */
const OPERATIONS = Object.freeze([
  'rewatch',
  'put-leased',
  'put-leased',
  'revoke-session',
  'revoke-session',
  ...Array.from({ length: 15 }, () => 'increment' as const),
] as const);
type Operation = (typeof OPERATIONS)[number];

/**
 * Randomly chooses which kinds of operation a simulated run uses (swarm testing). Each kind is enabled with probability
 * 1/2. In half of the runs, all kinds other than `revoke-session` are enabled regardless.
 */
function drawOperations(random: Random): ReadonlySet<Operation> {
  const isThere = new Map([...new Set(OPERATIONS)].map((kind) => [kind, random.between(0, 1) === 0]));
  const hasAll = random.between(0, 1) === 0;
  return new Set(OPERATIONS.filter((kind) => isThere.get(kind) === true || (hasAll && kind !== 'revoke-session')));
}

/**
 * Generates register reads for each member, about one every `everyMs`. Frequent reads are needed to catch stale
 * results.
 */
export function drawReads(random: Random, members: readonly string[], untilMs: number, everyMs: number): WorkItem[] {
  return members.flatMap((member) => {
    const reads: WorkItem[] = [];
    for (let atMs = random.between(100, 1500); atMs < untilMs; atMs += random.between(1, 2 * everyMs)) {
      const key = `${REGISTER_PREFIX}${random.between(1, 2)}`;
      reads.push({
        atMs,
        to: `${member}/client`,
        message: { type: 'look', key, id: `${member}-look-${reads.length}` },
      });
    }
    return reads;
  });
}

/**
 * Generates the members' requests up to `untilMs`. Each member picks its mean interval between requests from
 * `pausesMs`.
 */
export function drawLeaseWorkload(
  random: Random,
  members: readonly string[],
  untilMs: number,
  pausesMs: readonly [number, ...number[]] = [100, 300, 1000],
): WorkItem[] {
  const workload: WorkItem[] = [];
  const operations = drawOperations(random);
  for (const member of members) {
    const pauseMs = pickOne(random, pausesMs);
    let n = 0;
    for (let atMs = random.between(100, 1500); atMs < untilMs; atMs += random.between(1, 2 * pauseMs)) {
      const operation = pickOne(random, OPERATIONS);
      if (!operations.has(operation)) continue;
      workload.push(drawItem(random, members, member, `${member}-${++n}`, atMs, operation));
    }
  }
  return workload.sort((a, b) => a.atMs - b.atMs);
}

function drawItem(
  random: Random,
  members: readonly string[],
  member: string,
  id: string,
  atMs: number,
  operation: Operation,
): WorkItem {
  const to = `${member}/client`;
  switch (operation) {
    case 'rewatch':
      return { atMs, to: `${member}/watcher`, message: { type: 'rewatch' } };
    case 'put-leased': {
      const ttlMs = pickOne(random, [100, 500, 1500]);
      const key = `leased/${random.between(1, 3)}`;
      return { atMs, to, message: { type: 'put-leased', key, ttlMs, keepAlives: random.between(0, 4), id } };
    }
    case 'revoke-session': {
      const node = pickOne(random, members);
      return { atMs, to, message: { type: 'revoke-session', node, id } };
    }
    case 'increment':
      return { atMs, to, message: { type: 'increment', key: `${REGISTER_PREFIX}${random.between(1, 2)}`, id } };
  }
}
