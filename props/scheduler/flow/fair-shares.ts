import type { TaskDefinition } from '../../../scheduler/index.js';
import { namespaceOf } from '../../../scheduler/model/index.js';
import type { Monitor } from '../../../sim/properties/property.js';
import type { Setup } from '../../../sim/setup.js';
import { withExemptions, type Excuses } from '../../exemptions.js';
import { collecting, firstViolation } from '../../watching.js';
import { tasksOf } from '../workloads/workload.js';
import { append, getOrInsert } from '../../../runtime/collections/lists.js';
import { LimitUsage } from './limit-usage.js';

/** The dispatcher of a healthy cluster knows of a waiting run, or of room in a limit, after this long. */
const NOTICE_MS = 100;
/** A new dispatcher has read the queues after this long. */
const LOAD_MS = 1_000;

/** A fairness key of the default namespace, or a namespace. Only tenants of the same kind are compared. */
interface Tenant {
  readonly name: string;
  readonly kind: 'fairness key' | 'namespace';
  weight: number;
  /** The revision at which the tenant's first run was seen. */
  firstAt: number;
  /** The simulated time at which each run was first seen waiting for its first attempt. */
  readonly waitingSinceMs: Map<string, number>;
  /** The revision of each run's first start. */
  readonly startedAt: Map<string, number>;
  /** The ids of the runs that started an attempt, by revision and fencing token. */
  readonly starts: Map<number, Map<number, string>>;
  readonly limits: Map<string, LimitUsage>;
}

/** A due time that was stored for a run. A clock correction stores another, earlier one. */
interface DueTime {
  /** In cluster time. */
  readonly dueMs: number;
  /** The simulated time at which a member saw the write. */
  readonly atMs: number;
}

/**
 * Checks the bound of weighted fair queuing. Over any period in which two tenants both have waiting runs, their numbers
 * of starts `a` and `b` satisfy |a / weightA - b / weightB| <= 1 / weightA + 1 / weightB. The check covers the time
 * from `fromMs` on, when the cluster is healthy. Under faults, the dispatcher may not know of a run, or may spend a
 * turn on an assignment that the store rejects.
 */
export function sharesFair(setup: Setup, fromMs: number): Monitor {
  const tasks = tasksOf(setup);
  const tenants = new Map<string, Tenant>();
  const seenMs = new Map<number, number>();
  const limits = new Map<string, LimitUsage>();
  for (const { limit } of tasks.values()) if (limit !== undefined) limits.set(limit.key, new LimitUsage(limit.atOnce));
  const weights = new Map<string, number>();
  const dueTimes = new Map<string, DueTime[]>();
  return withExemptions((excuses) => ({
    ...collecting(['execution-changed', 'dispatcher-active', 'operator-answered'], (fact, { atUs }) => {
      if (fact.type === 'dispatcher-active') fromMs = Math.max(fromMs, atUs / 1000 + LOAD_MS);
      else if (fact.type === 'operator-answered') {
        if (fact.answer.type === 'quota-set') weights.set(fact.answer.namespace, fact.answer.quota.weight ?? 1);
      } else {
        const { executionId, state, revision, version } = fact;
        const task = tasks.get(fact.taskId);
        const tenant = tenantOf(tenants, task);
        const limit = task?.limit && limits.get(task.limit.key);
        limit?.record(fact, atUs / 1000);
        if (tenant === undefined) return undefined;
        if (limit !== undefined) tenant.limits.set(executionId, limit);
        tenant.firstAt = Math.min(tenant.firstAt, revision);
        // Ordered and debounced runs wait for other reasons. Their starts still count against their tenant.
        const isReady = state === 'PENDING' && version === 1 && (task?.orderKey ?? task?.debounceMs) === undefined;
        if (isReady && !tenant.waitingSinceMs.has(executionId)) tenant.waitingSinceMs.set(executionId, atUs / 1000);
        if (isReady) append(dueTimes, executionId, { dueMs: fact.notBeforeMs, atMs: atUs / 1000 });
        if (state !== 'RUNNING') return undefined;
        if (!seenMs.has(revision)) seenMs.set(revision, atUs / 1000);
        tenant.startedAt.set(executionId, Math.min(revision, tenant.startedAt.get(executionId) ?? Infinity));
        getOrInsert(tenant.starts, revision, () => new Map()).set(fact.token, executionId);
      }
    }),
    end() {
      const all = [...tenants.values()];
      for (const tenant of all) if (tenant.kind === 'namespace') tenant.weight = weights.get(tenant.name) ?? 1;
      const revisions = [...seenMs].filter(([, atMs]) => atMs >= fromMs).sort(([left], [right]) => left - right);
      waitUntilDue(all, dueTimes, new Map(revisions));
      const pairs = all.flatMap((ahead) => all.filter(({ kind }) => kind === ahead.kind).map((one) => [ahead, one]));
      return firstViolation(
        pairs,
        ([ahead, behind]) =>
          findLead(ahead!, behind!, revisions, excuses) ?? findOvertaking(ahead!, behind!, revisions),
      );
    },
  }));
}

function tenantOf(tenants: Map<string, Tenant>, task: TaskDefinition | undefined): Tenant | undefined {
  const namespace = namespaceOf(task?.id ?? '');
  const name = namespace || task?.fairnessKey;
  if (name === undefined) return undefined;
  const kind = namespace === '' ? 'fairness key' : 'namespace';
  const weight = task?.fairnessWeight ?? 1;
  return getOrInsert(tenants, `${kind} ${name}`, () => ({
    name,
    kind,
    weight,
    firstAt: Infinity,
    waitingSinceMs: new Map(),
    startedAt: new Map(),
    starts: new Map(),
    limits: new Map(),
  }));
}

/**
 * A member whose cluster time is ahead writes runs that are not yet due for the dispatcher. Those runs count as waiting
 * only once they are due. A clock correction backdates them, so a due time applies only from when it was stored. Each
 * start of a queued run gives a lower bound for the dispatcher's time.
 */
function waitUntilDue(
  tenants: readonly Tenant[],
  dueTimes: ReadonlyMap<string, readonly DueTime[]>,
  seenMs: ReadonlyMap<number, number>,
): void {
  const earliestDueMs = (id: string) => Math.min(...(dueTimes.get(id)?.map(({ dueMs }) => dueMs) ?? [-Infinity]));
  const offsets = tenants.flatMap(({ startedAt }) =>
    [...startedAt].map(([id, revision]) => earliestDueMs(id) - (seenMs.get(revision) ?? Infinity)),
  );
  const offsetMs = Math.max(...offsets);
  if (offsetMs === -Infinity) return;
  for (const { waitingSinceMs } of tenants) {
    for (const id of waitingSinceMs.keys()) {
      const sinceMs = dueTimes.get(id)!.map(({ dueMs, atMs }) => Math.max(atMs, dueMs - offsetMs));
      waitingSinceMs.set(id, Math.min(...sinceMs));
    }
  }
}

/** Finds a period in which `behind` always had a waiting run, and `ahead` got more starts than the bound allows. */
function findLead(
  ahead: Tenant,
  behind: Tenant,
  revisions: readonly (readonly [number, number])[],
  excuses: Excuses,
): string | undefined {
  if (ahead === behind) return undefined;
  const bound = 1 / ahead.weight + 1 / behind.weight;
  let period = { from: 0, ahead: 0, behind: 0 };
  for (const [revision, atMs] of revisions) {
    period.from ||= revision;
    const hasWaitingRun = isWaiting(behind, revision, atMs);
    for (const id of ahead.starts.get(revision)?.values() ?? [])
      if (hasWaitingRun && !excuses('full limit', !couldTakeTurn(behind, ahead.limits.get(id), revision, atMs)))
        period.ahead++;
    period.behind += behind.starts.get(revision)?.size ?? 0;
    const lead = period.ahead / ahead.weight - period.behind / behind.weight;
    if (lead <= 0 || !hasWaitingRun) period = { from: 0, ahead: 0, behind: 0 };
    else if (lead > bound + 1e-9) {
      return (
        `from revision ${period.from} to ${revision}, the ${ahead.kind} ${ahead.name} (weight ${ahead.weight}) got ` +
        `${period.ahead} starts, and ${behind.name} (weight ${behind.weight}) got ${period.behind} although it had waiting runs`
      );
    }
  }
  return undefined;
}

/**
 * Whether the tenant could have started a run in place of another tenant's run, whose limit is `usedLimit`. A run whose
 * limit is full competes only with the runs that share that limit.
 */
function couldTakeTurn(tenant: Tenant, usedLimit: LimitUsage | undefined, revision: number, atMs: number): boolean {
  return isWaiting(tenant, revision, atMs, (id) => {
    const limit = tenant.limits.get(id);
    return limit === undefined || limit === usedLimit || !limit.wasFull(atMs - NOTICE_MS, revision);
  });
}

/**
 * A new tenant of weight 1 waits for a turn of each tenant that was already waiting. Otherwise a stream of new keys
 * could starve a backlog, although no single key is ahead.
 */
function findOvertaking(
  newcomer: Tenant,
  behind: Tenant,
  revisions: readonly (readonly [number, number])[],
): string | undefined {
  const [queuedAt, startedAt] = [newcomer.firstAt, Math.min(...newcomer.starts.keys())];
  const earlier = revisions.filter(([revision]) => revision < queuedAt).at(-1);
  // With equal weights, the two tenants can have the same virtual time.
  if (newcomer.weight > 1 || behind.weight === 1 || newcomer.waitingSinceMs.size === 0 || earlier === undefined)
    return undefined;
  const hadTurn = [...behind.starts.keys()].some((revision) => revision >= queuedAt && revision <= startedAt);
  if (hadTurn || !isWaiting(behind, startedAt, earlier[1])) return undefined;
  return `the new ${newcomer.kind} ${newcomer.name} started at revision ${startedAt}, ahead of ${behind.name}, which was already waiting`;
}

/** Whether the tenant has a run that the dispatcher knew of at this revision, and that started only later. */
function isWaiting(
  { waitingSinceMs, startedAt }: Tenant,
  revision: number,
  atMs: number,
  matches: (runId: string) => boolean = () => true,
): boolean {
  return [...waitingSinceMs].some(
    ([id, sinceMs]) => sinceMs + NOTICE_MS <= atMs && (startedAt.get(id) ?? 0) > revision && matches(id),
  );
}
