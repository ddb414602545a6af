import type { PlainObject } from '../../../../runtime/schema/data.js';
import type { Random } from '../../../../runtime/ports.js';
import { DEFAULT_SIMULATE, type Offer, type Quota, type TaskDefinition } from '../../../../scheduler/index.js';
import { functionType, namespaceOf, workTypeOf } from '../../../../scheduler/model/index.js';
import type { NodePlan, Setup, WorkItem } from '../../../../sim/index.js';
import { failing } from './failing-tasks.js';

/** The namespace that has a quota. */
export const TENANT = 'acme';
const RARE_FUNCTION = 'rare';
const BURSTS = 5;

type MemberParams = { readonly options: { readonly scheduler: { readonly offer?: Offer } | null } };

/**
 * Gives the members different capabilities, and adds bursts of tasks with routes, shards and namespaces. Requires a
 * dispatcher and the newest cluster version. Call this last, so that it does not change earlier random choices.
 */
export function drawRouting(random: Random, setup: Setup, faultMs: number): Setup {
  const clients = setup.nodes.filter(({ role }) => role === 'client').map(({ id }) => id);
  const members = setup.nodes.filter(({ role }) => role === 'server');
  const workload = [...setup.workload, ...drawBursts(random, clients, faultMs)].sort((a, b) => a.atMs - b.atMs);
  const types = [...new Set(workload.flatMap(({ message }) => typesIn(message)))];
  const whole: Offer = { labels: ['gpu', 'region=eu'], queues: ['default', 'mail'], types };
  // Each member lacks a different capability, and no task needs more than one of these capabilities. All tasks can
  // therefore finish, whichever minority of the members stays down.
  const lacks: readonly Offer[] = [
    { labels: ['gpu', 'region=us'] },
    { queues: ['default'] },
    { types: types.filter((type) => type !== functionType(RARE_FUNCTION)) },
  ];
  const nodes = setup.nodes.map((node) => {
    const lack = members.length < lacks.length ? {} : lacks[members.indexOf(node)];
    return members.includes(node) ? withSchedulerOptions(node, { offer: { ...whole, ...lack } }) : node;
  });
  return { ...setup, nodes, workload };
}

export function withSchedulerOptions(node: NodePlan, more: PlainObject): NodePlan {
  const params = node.params as MemberParams;
  return {
    ...node,
    params: { ...params, options: { ...params.options, scheduler: { ...params.options.scheduler, ...more } } },
  };
}

export function offerOf({ nodes }: Setup, node: string): Offer {
  const params = nodes.find(({ id }) => id === node)?.params as Partial<MemberParams> | null | undefined;
  return params?.options?.scheduler?.offer ?? {};
}

export function quotaOf({ workload }: Setup): Quota {
  return (workload.find(({ message }) => 'quota' in message)?.message['quota'] as Quota | undefined) ?? {};
}

/** Returns the work types in a message, including those of nested workflow steps. */
function typesIn(value: unknown): readonly string[] {
  if (typeof value !== 'object' || value === null) return [];
  const own = 'executor' in value ? [workTypeOf((value as TaskDefinition).executor)] : [];
  return [...own, ...Object.values(value).flatMap(typesIn)];
}

function drawBursts(random: Random, clients: readonly string[], faultMs: number): readonly WorkItem[] {
  const rate = random.between(0, 1) === 0 ? {} : { starts: random.between(3, 8), perMs: 1_000 };
  const quota: Quota = { atOnce: random.between(1, 3), open: random.between(3, 7), ...rate };
  const tasks = drawTasks(random);
  const items: WorkItem[] = [];
  const submit = (task: TaskDefinition, atMs: number): void => {
    const message = { type: 'submit-task', submissionId: `routed-${items.length}`, task };
    const to = `${clients[random.between(0, clients.length - 1)]}/client`;
    items.push({ atMs, to, message: namespaceOf(task.id) === '' ? message : { ...message, quota } });
  };
  for (let burst = 0; burst < BURSTS; burst++) {
    const atMs = random.between(1_000, faultMs - 100);
    for (let n = 0; n < 12; n++) submit(tasks[random.between(0, tasks.length - 1)]!, atMs + random.between(0, 10));
  }
  // These tasks keep their shards busy, so that attempts are running when a worker joins or leaves.
  const simulate = { ...DEFAULT_SIMULATE, minDurationMs: 1_000, maxDurationMs: 2_500 };
  for (const id of ['ledger', 'stock']) {
    const task = taskOf(id, { route: { shard: `${id}-${random.between(0, 999)}` }, simulate });
    for (let atMs = 2_000; atMs < faultMs; atMs += random.between(1_000, 4_000)) submit(task, atMs);
  }
  return items;
}

function drawTasks(random: Random): readonly TaskDefinition[] {
  const executor = { kind: 'function', name: RARE_FUNCTION, input: null } as const;
  const limit = { key: `${TENANT}:crm`, atOnce: random.between(1, 2) };
  const shard = `customer-${random.between(0, 999)}`;
  const report = taskOf(`${TENANT}:report`, {});
  return [
    taskOf('labelled', { route: { labels: ['gpu', 'region=eu'] } }),
    taskOf('mailed', { route: { queue: 'mail' }, priority: 7 }),
    taskOf('rare', { executor, simulate: { ...report.simulate, failFirst: 1 } }),
    taskOf('rare-limited', { executor, limit: { key: 'rare', atOnce: 2 } }),
    // Two tasks share a shard but need different workers, so the shard may have to move back and forth between workers.
    taskOf('sharded-mail', { route: { shard, queue: 'mail' } }),
    taskOf('sharded-rare', { route: { shard }, executor }),
    taskOf('zeta:report', {}),
    report,
    report,
    taskOf(`${TENANT}:sync`, { limit }),
    taskOf(`${TENANT}:mail`, { limit, route: { queue: 'mail' }, priority: 8 }),
  ];
}

function taskOf(id: string, more: Partial<TaskDefinition>): TaskDefinition {
  return { ...failing(id, { minDurationMs: 20, maxDurationMs: 300 }), ...more };
}
