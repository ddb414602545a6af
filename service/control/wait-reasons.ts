import { formatDuration } from '../../runtime/parsing/duration.js';
import {
  awaitsRetry,
  fits,
  LEVELS,
  namedWorkOf,
  namespaceOf,
  ownerOf,
  ringOf,
  whyIneligible,
  type RunRecord,
  ownLimitsOf,
} from '../../scheduler/model/index.js';
import type { Quota, TaskDefinition } from '../../scheduler/index.js';
import { awaitsOrderKey, orderQueueOf, pauseNamesOf } from '../../scheduler/store/index.js';
import type { Result } from './control-protocol.js';
import { levelOf } from '../../scheduler/capacity/index.js';
import type { Capacity } from '../status/capacity.js';

type Workers = Result<'workers'>['workers'];

/** The parts of the cluster state that can explain why a run has not started. */
export interface ClusterState {
  /** Undefined if the cluster does not support routing. */
  readonly workers: Workers | undefined;
  readonly pausedNames: ReadonlySet<string>;
  readonly quotas: ReadonlyMap<string, Quota>;
  readonly openBreakers: ReadonlySet<string>;
  readonly runningByLimit: ReadonlyMap<string, number>;
  readonly runningByNamespace: ReadonlyMap<string, number>;
  readonly runningShards: readonly RunRecord[];
  /** Absent if it was not read, or the cluster does not hold runs back. */
  readonly capacity?: Capacity | undefined;
}

/** When no worker matches a run, the message explains the mismatch for at most this many workers. */
const WORKERS_SHOWN = 5;

/**
 * Explains why a due run has not started. A client cannot see how much of a rate limit or retry budget is left. These
 * are therefore listed only as possible reasons, and only if no definite reason is found.
 */
export function reasonToWait(run: RunRecord, cluster: ClusterState): string | undefined {
  return (
    certainReason(run.task, cluster) ??
    roomReason(run, cluster) ??
    (possibleReasons(run, cluster).join(', or ') || undefined)
  );
}

export function roomReason(run: RunRecord, { capacity }: ClusterState): string | undefined {
  const level = run.state === 'PENDING' ? levelOf(run) : undefined;
  const isShort = level !== undefined && capacity?.unit === 'bytes' && capacity.used >= LEVELS[level] * capacity.limit;
  if (!isShort && run.room?.awaits === undefined) return undefined;
  return 'waits for room in the store; finish or cancel other runs, or raise the capacity (see "orrery status")';
}

function certainReason(task: TaskDefinition, cluster: ClusterState): string | undefined {
  const { workers, runningShards } = cluster;
  // A workflow is never assigned to a worker, but its steps inherit its route.
  const waitsForWorker = task.route !== undefined || task.executor.kind !== 'workflow';
  const lacks = workers && waitsForWorker ? describeMismatch(task, workers) : undefined;
  return (
    pauseReason(task, cluster) ??
    lacks ??
    describeLimit(task, cluster) ??
    describeQuota(task, cluster) ??
    (workers && describeShardMove(task, workers, runningShards))
  );
}

function possibleReasons(run: RunRecord, { workers, quotas }: ClusterState): readonly string[] {
  const { task } = run;
  const namespace = namespaceOf(task.id);
  return [
    ...ownLimitsOf(task).flatMap((limit) => [
      limit.retryBudget && awaitsRetry(run) ? `waits for the retry budget of limit ${limit.key}` : undefined,
      describeRate(`limit ${limit.key}`, limit),
    ]),
    describeRate(`the quota of ${namespace}`, quotas.get(namespace) ?? {}),
    workers && (describeMismatch(task, workers) ?? describeSlotWait(task, workers)),
    awaitsOrderKey(run) ? `waits for a slot or for earlier runs with order key ${task.orderKey}` : undefined,
    task.fairnessKey &&
      `takes turns with other runs as fairness key ${task.fairnessKey} (weight ${task.fairnessWeight ?? 1})`,
  ].filter((reason) => reason !== undefined);
}

/** If another run holds the run's order key, names that run. `holders` has the id of each holder, by queue. */
export function orderReason(run: RunRecord, holders: ReadonlyMap<string, string>): string | undefined {
  const holder = awaitsOrderKey(run) ? holders.get(orderQueueOf(run.task)!) : undefined;
  return holder && `held back by order key ${run.task.orderKey}: the earlier run ${holder} has not ended`;
}

/** If a debounced run is waiting for more submissions, says how long. */
export function debounceReason(run: RunRecord, nowMs: number): string | undefined {
  const { task, state, attempt, snooze, createdMs, notBeforeMs } = run;
  const isFirstWait = state === 'PENDING' && attempt === 0 && snooze === undefined && notBeforeMs > nowMs;
  if (task.debounceMs === undefined || !isFirstWait) return undefined;
  const isAtMaximum = notBeforeMs >= createdMs + (task.debounceMaxWaitMs ?? Infinity);
  const condition = isAtMaximum ? 'at the end of its maximum wait' : 'unless another submission postpones it';
  return `debounced: due at ${new Date(notBeforeMs).toISOString()}, ${condition}`;
}

/** If a task or a workflow's steps are paused, describes the pause. Otherwise returns undefined. */
export function pauseReason(task: TaskDefinition, { pausedNames }: ClusterState): string | undefined {
  const names = namedWorkOf(task).flatMap(({ work }) => pauseNamesOf({ id: task.id, executor: work.executor }));
  const name = names.find((one) => pausedNames.has(one));
  return name === undefined ? undefined : `task ${name} is paused; its runs start when it is resumed`;
}

function describeMismatch(task: TaskDefinition, workers: Workers): string | undefined {
  if (workers.some((worker) => fits(worker.node, worker, task))) return undefined;
  const named = task.route?.node;
  const meant = workers.filter(({ node }) => (named ?? node) === node);
  const lacks = meant.slice(0, WORKERS_SHOWN).map(({ node, offer }) => `${node} ${whyIneligible(node, offer, task)}`);
  if (lacks.length === 0)
    lacks.push(named === undefined ? 'no worker is accepting work' : `${named} is absent or is not accepting work`);
  if (meant.length > WORKERS_SHOWN) lacks.push('run "orrery task workers" to see the rest');
  return `no worker fits: ${lacks.join('; ')}`;
}

function describeLimit(task: TaskDefinition, { openBreakers, runningByLimit }: ClusterState): string | undefined {
  const reasons = ownLimitsOf(task).map(({ key, atOnce }) =>
    openBreakers.has(key)
      ? `held back by limit ${key}: its circuit breaker is open`
      : describeFull(`limit ${key}`, runningByLimit.get(key), atOnce),
  );
  return reasons.find((reason) => reason !== undefined);
}

function describeQuota({ id }: TaskDefinition, { quotas, runningByNamespace }: ClusterState): string | undefined {
  const namespace = namespaceOf(id);
  return describeFull(`the quota of ${namespace}`, runningByNamespace.get(namespace), quotas.get(namespace)?.atOnce);
}

function describeFull(what: string, running = 0, atOnce = Infinity): string | undefined {
  return running >= atOnce ? `held back by ${what}: ${running} of ${atOnce} running` : undefined;
}

function describeRate(what: string, { starts, perMs }: Pick<Quota, 'starts' | 'perMs'>): string | undefined {
  if (perMs === undefined) return undefined;
  return `rate limited: ${what} allows ${starts} ${starts === 1 ? 'start' : 'starts'} per ${formatDuration(perMs)}`;
}

function describeShardMove(task: TaskDefinition, workers: Workers, running: readonly RunRecord[]): string | undefined {
  const shard = task.route?.shard;
  if (shard === undefined) return undefined;
  const owner = shardOwner(shard, task, workers);
  const isOfShard = ({ id, route }: TaskDefinition): boolean =>
    route?.shard === shard && namespaceOf(id) === namespaceOf(task.id);
  const former = running.find((other) => isOfShard(other.task) && other.claim?.worker !== owner)?.claim?.worker;
  return former && `shard ${shard} moves to ${owner} once ${former} has finished its runs of that shard`;
}

function describeSlotWait(task: TaskDefinition, workers: Workers): string | undefined {
  const shard = task.route?.shard;
  if (shard !== undefined) return `waits for a slot on ${shardOwner(shard, task, workers)}, which owns shard ${shard}`;
  const fitting = fittingNodes(task, workers);
  return fitting.length < workers.length ? `waits for a slot on ${fitting.join(' or ')}` : undefined;
}

function shardOwner(shard: string, task: TaskDefinition, workers: Workers): string | undefined {
  return ownerOf(ringOf(fittingNodes(task, workers)), shard);
}

function fittingNodes(task: TaskDefinition, workers: Workers): readonly string[] {
  return workers.filter((worker) => fits(worker.node, worker, task)).map(({ node }) => node);
}
