import type { Observation } from '../../runtime/actor/observation.js';
import { Cluster, type ClusterPlan } from './cluster.js';
import type { Member } from './member.js';
import type { Order, Waiting } from './orders.js';

export interface Plan extends ClusterPlan {
  /** The backlog sizes, in ascending order. */
  readonly pending: readonly number[];
  readonly waiting: Waiting;
  /** Extra input bytes for each waiting task. */
  readonly inputBytes: number;
  /**
   * How many seconds to measure for: first without a backlog, then for each backlog size. If the list has too few
   * values, the last one is reused.
   */
  readonly seconds: readonly number[];
  readonly inFlight: number;
  /** Whether the running tasks have priorities and concurrency limits. */
  readonly isQueued: boolean;
  /**
   * If true, a second cluster runs at the same time without a backlog. It serves as a control, because machine noise
   * affects both clusters equally.
   */
  readonly hasControl: boolean;
}

export interface Figures {
  readonly pending: number;
  readonly tasksPerSecond: number;
  /** The throughput of the control cluster, if there is one. */
  readonly controlTasksPerSecond: number | undefined;
  /** The 99.9th percentile and the maximum of the event loop delay on the worst node, while tasks ran. */
  readonly loopDelayMs: readonly [number, number];
  /**
   * The 99.9th percentile and the maximum of the event loop delay while the backlog was being submitted at full speed.
   */
  readonly fillingDelayMs: readonly [number, number];
  /** The total number of snapshots on all nodes while tasks were running. */
  readonly snapshots: number;
  /** The number of leader changes and lost leases while the backlog was being submitted or tasks were running. */
  readonly losses: number;
  readonly memoryBytes: number;
  readonly restartMs: number;
  /**
   * The time from restarting the lease store or etcd until a task completes again. NaN if the cluster has no separate
   * store process.
   */
  readonly storeRestartMs: number;
  /** How long the restarted store took to respond. This time is included in `storeRestartMs`. */
  readonly storeStartMs: number;
  /**
   * The failover time. The benchmark kills a member and measures how long another member needs to complete a task. This
   * is the longest such time. NaN if there is only one member.
   */
  readonly takeOverMs: number;
}

type Deaths = Pick<Figures, 'restartMs' | 'storeRestartMs' | 'storeStartMs' | 'takeOverMs'>;

/** Processes are restarted between measurements, so the JIT has to warm up again. */
const WARM_UP_SECONDS = 8;

/** Measures without a backlog, and then with each backlog size in the plan. */
export async function measureBacklog(plan: Plan, log: (what: string) => void): Promise<readonly Figures[]> {
  const cluster = new Cluster();
  const control = plan.hasControl ? new Cluster() : undefined;
  try {
    for (const one of [cluster, control]) await one?.start(plan);
    const figures: Figures[] = [];
    for (const pending of [0, ...plan.pending]) {
      const from = figures.at(-1)?.pending ?? 0;
      log(`${pending} pending: submitting ${pending - from} more`);
      const seconds = plan.seconds[figures.length] ?? plan.seconds.at(-1)!;
      const atWork = await measureWork(cluster, control, plan, { from, pending, seconds });
      log(`${pending} pending: ${atWork.tasksPerSecond.toFixed(0)} tasks/s; killing each process in turn`);
      figures.push({ pending, ...atWork, memoryBytes: await cluster.memoryBytes(), ...(await measureDeaths(cluster)) });
      // `measureDeaths` has just restarted the measured cluster's processes, which discards their JIT-compiled code.
      // Restart the control cluster too, to keep the comparison fair.
      if (control !== undefined && pending !== plan.pending.at(-1)) await measureDeaths(control);
    }
    return figures;
  } finally {
    await Promise.all([cluster.close(), control?.close()]);
  }
}

async function measureWork(
  cluster: Cluster,
  control: Cluster | undefined,
  { waiting, inputBytes, inFlight, isQueued }: Plan,
  { from, pending, seconds }: { readonly from: number; readonly pending: number; readonly seconds: number },
): Promise<Omit<Figures, 'pending' | 'memoryBytes' | keyof Deaths>> {
  const first = cluster.members[0]!;
  const runFor = (lengthSeconds: number): Promise<[number, number | undefined]> => {
    const order = {
      kind: 'run',
      inFlight,
      atOnce: isQueued ? inFlight : undefined,
      hasTenants: waiting === 'tenant',
      seconds: lengthSeconds,
    } as const;
    return Promise.all([runOnAll(cluster, order), control && runOnAll(control, order)]);
  };
  await runFor(WARM_UP_SECONDS);
  const lossesBefore = cluster.count(isLoss);
  const [, fillingDelayMs] = await watchingLoops(cluster, () =>
    first.order({ kind: 'fill', from, count: pending - from, waiting, inputBytes }),
  );
  const snapshotsBefore = cluster.count(isSnapshot);
  const [[tasksPerSecond, controlTasksPerSecond], loopDelayMs] = await watchingLoops(cluster, () => runFor(seconds));
  return {
    tasksPerSecond,
    controlTasksPerSecond,
    loopDelayMs,
    fillingDelayMs,
    snapshots: cluster.count(isSnapshot) - snapshotsBefore,
    losses: cluster.count(isLoss) - lossesBefore,
  };
}

/**
 * Applies the load and returns the total tasks per second. Every member submits an equal share. With a single
 * submitter, the result would mostly depend on whether that member is the leader.
 */
async function runOnAll({ members }: Cluster, order: Extract<Order, { kind: 'run' }>): Promise<number> {
  const shareOf = (place: number): number => Math.floor((order.inFlight + place) / members.length);
  const speeds = await Promise.all(
    members.map((member, place) => member.order({ ...order, inFlight: shareOf(place) })),
  );
  return speeds.reduce((sum, speed) => sum + speed, 0);
}

/** Returns the result of `work` and the event loop delay while it ran. */
async function watchingLoops<T>({ nodes }: Cluster, work: () => Promise<T>): Promise<[T, Figures['loopDelayMs']]> {
  const delayMs = async (percentile: number): Promise<number> =>
    Math.max(...(await Promise.all(nodes.map((node) => node.order({ kind: 'loop-delay', percentile })))));
  await Promise.all(nodes.map((node) => node.order({ kind: 'watch-loop' })));
  return [await work(), [await delayMs(99.9), await delayMs(100)]];
}

function isSnapshot({ type }: Observation): boolean {
  return type === 'raft-compacted' || type === 'store-snapshot';
}

function isLoss({ type, stage }: Observation): boolean {
  return type === 'raft-became-leader' || type === 'dispatcher-active' || (type === 'worker-lease' && stage === 'lost');
}

async function measureDeaths({ members, store }: Cluster): Promise<Deaths> {
  // Measure the restart of the store first. Restarting a member would replace its long-lived watches on the store with
  // new ones.
  await store?.kill();
  let storeStartMs = NaN;
  const startStore = async (): Promise<void> => {
    const sinceMs = performance.now();
    await store?.start();
    storeStartMs = performance.now() - sinceMs;
  };
  const storeRestartMs = store === undefined ? NaN : await untilServedMs(members[0]!, startStore);
  const restarts: number[] = [];
  const takeOvers: number[] = [];
  for (const member of members) {
    const other = members.find((one) => one !== member);
    if (other === undefined) await member.kill();
    else takeOvers.push(await untilServedMs(other, () => member.kill()));
    restarts.push(await untilServedMs(member, () => member.start()));
  }
  return {
    restartMs: Math.max(...restarts),
    storeRestartMs,
    storeStartMs,
    takeOverMs: takeOvers.length === 0 ? NaN : Math.max(...takeOvers),
  };
}

/** Calls `act`, then measures the time until `member` completes a task. The time includes `act` itself. */
async function untilServedMs(member: Member, act: () => Promise<unknown>): Promise<number> {
  const sinceMs = performance.now();
  await act();
  await member.order({ kind: 'probe' });
  return performance.now() - sinceMs;
}
