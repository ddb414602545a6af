import { formatDuration } from '../../../runtime/duration.js';
import type { Execution, Quota, TaskDefinition } from '../../../scheduler/index.js';
import { namespaceOf } from '../../../scheduler/namespaces/names.js';
import { findLack, fits } from '../../../scheduler/routing/offer.js';
import { ownerOf, ringOf } from '../../../scheduler/routing/ring.js';
import { isRouted } from '../../../scheduler/routing/route-class.js';
import { ROUTING_VERSION } from '../../../scheduler/upgrade/versions.js';
import type { Result } from '../control/control-protocol.js';
import type { Ask } from './asking.js';

type Workers = Result<'workers'>['workers'];

/** So begins the one reason that does not pass by itself. */
export const NONE_FITS = 'no worker fits';
/** Of so many workers it is told what they lack. */
const LACKS_TOLD = 5;

/** Why executions that are due wait for a worker or for their namespace, by their ids. */
export async function readRoutingWaits(
  ask: Ask,
  due: readonly Execution[],
  readRunning: () => Promise<readonly Execution[]>,
): Promise<Map<string, string>> {
  const waits = new Map<string, string>();
  const forWorkers = due.filter(({ task }) => task.executor.kind !== 'workflow');
  if (forWorkers.length === 0) return waits;
  const { version = 1, coordinator } = (await ask({ verb: 'status' })) as Result<'status'>;
  if (version < ROUTING_VERSION || coordinator === 'gossip') return waits;
  const { workers } = (await ask({ verb: 'workers' })) as Result<'workers'>;
  const running = forWorkers.some(({ task }) => isRouted(task)) ? await readRunning() : [];
  const byNamespace = new Map<string, string | undefined>([['', undefined]]);
  for (const { executionId, task } of forWorkers) {
    const namespace = namespaceOf(task.id);
    if (!byNamespace.has(namespace)) {
      const { quotas } = (await ask({ verb: 'quotas', namespace })) as Result<'quotas'>;
      byNamespace.set(namespace, toldQuota(namespace, quotas[0]?.quota ?? {}, running));
    }
    const reason = toldLacks(task, workers) ?? byNamespace.get(namespace) ?? toldRoute(task, workers, running);
    if (reason !== undefined) waits.set(executionId, reason);
  }
  return waits;
}

function toldLacks(task: TaskDefinition, workers: Workers): string | undefined {
  if (workers.some((worker) => fits(worker.node, worker, task))) return undefined;
  const named = task.route?.node;
  const meant = workers.filter(({ node }) => (named ?? node) === node);
  const lacks = meant.slice(0, LACKS_TOLD).map(({ node, offer }) => `${node} ${findLack(node, offer, task)}`);
  if (lacks.length === 0)
    lacks.push(named === undefined ? 'none takes work' : `${named} is not there, or takes no work`);
  if (meant.length > LACKS_TOLD) lacks.push('"orrery task workers" has the others');
  return `${NONE_FITS}: ${lacks.join('; ')}`;
}

function toldQuota(
  namespace: string,
  { atOnce = Infinity, starts, perMs }: Quota,
  running: readonly Execution[],
): string | undefined {
  const count = running.filter(({ task }) => namespaceOf(task.id) === namespace).length;
  if (count >= atOnce) return `held back by the quota of ${namespace}: ${count} of ${atOnce} run`;
  if (perMs === undefined) return undefined;
  return `waits for its turn: the quota of ${namespace} lets ${starts} begin in ${formatDuration(perMs)}`;
}

function toldRoute(task: TaskDefinition, workers: Workers, running: readonly Execution[]): string | undefined {
  const fitting = workers.filter((worker) => fits(worker.node, worker, task)).map(({ node }) => node);
  const shard = task.route?.shard;
  if (shard === undefined)
    return fitting.length < workers.length ? `waits for a slot of ${fitting.join(' or ')}` : undefined;
  const owner = ownerOf(ringOf(fitting), shard);
  const isOfShard = ({ id, route }: TaskDefinition): boolean =>
    route?.shard === shard && namespaceOf(id) === namespaceOf(task.id);
  const former = running.find((other) => isOfShard(other.task) && other.claim?.worker !== owner)?.claim?.worker;
  return former === undefined
    ? `waits for a slot of ${owner}, which owns shard ${shard}`
    : `shard ${shard} passes to ${owner} when ${former} has ended its work of it`;
}
