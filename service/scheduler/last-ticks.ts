import type { RunningNode } from '../../runtime/node/index.js';
import { ticksPrefix } from '../../scheduler/store/keys.js';
import { decode, tickType, type Tick } from '../../scheduler/store/records.js';
import { readCoordinator } from './read-coordinator.js';

/** So many are read at once at most. */
export const LAST_TICKS_MAX = 100;

export const TICKS_UNREAD = 'the ticks cannot be read: the cluster does not answer, or is coordinated by gossip';

export type PastTick = Pick<Tick, 'nominalMs' | 'outcome' | 'executionId'>;

/** What has come of the last ticks of a schedule, the newest first. Undefined where the coordinator does not answer, or cannot read backwards. */
export async function lastTicks(
  node: RunningNode,
  task: string,
  limit: number,
): Promise<readonly PastTick[] | undefined> {
  const sort = { by: 'key', order: 'descending' } as const;
  const [read] = await readCoordinator(node, [{ kind: 'range', prefix: ticksPrefix(task), limit, sort }]);
  if (read?.kind !== 'range') return undefined;
  const ticks = read.found.flatMap((entry) => decode(tickType, entry)?.value ?? []);
  return ticks.map(({ nominalMs, outcome, executionId }) => ({ nominalMs, outcome, executionId }));
}
