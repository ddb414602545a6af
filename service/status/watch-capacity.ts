// Reads how full the store of a running node is, and warns about it.
import { COORDINATOR_ACTOR, type StoreUsage } from '../../protocols/coordinator/index.js';
import type { GossipCoordinatorState } from '../../protocols/gossip/index.js';
import { registersWhenFull } from '../../protocols/gossip/capacity.js';
import { foundIn, KEYS, openKey } from '../../scheduler/store/index.js';
import { askActor, readCoordinator } from '../client/node-queries.js';
import type { StoreClient } from '../../protocols/recipes/client/client.js';
import type { RunningNode } from '../../runtime/node/index.js';
import { performance } from '../../runtime/node/real-time.js';
import { SCHEDULER_ACTOR } from '../../scheduler/requests/index.js';
import { KEYS_REMEDY } from '../../scheduler/retention/index.js';
import type { NodePart } from '../lifecycle/node-part.js';
import type { Log } from '../log/log.js';
import { capacityRemedy, holdsBackRuns, isNearlyFull, type Capacity } from './capacity.js';

const WARN_EVERY_MS = 60_000;

function capacityOf({ bytes, maxBytes }: StoreUsage): Capacity {
  return { used: bytes, limit: maxBytes, unit: 'bytes' };
}

/** Undefined unless the coordinator is gossip. */
export function gossipCapacity(node: RunningNode): Capacity | undefined {
  return node.stateOf(
    COORDINATOR_ACTOR,
    ({ replica, options }: Partial<GossipCoordinatorState>): Capacity | undefined =>
      replica && options && { used: replica.held.size, limit: registersWhenFull(options), unit: 'registers' },
  );
}

/** Undefined if the store does not respond, or does not report its size. */
export async function readCapacity(node: RunningNode): Promise<Capacity | undefined> {
  const operations = [{ kind: 'get', key: KEYS.clusterVersion }];
  const response = await askActor(node, COORDINATOR_ACTOR, { type: 'read', operations });
  const { usage } = (response ?? {}) as { readonly usage?: StoreUsage };
  return usage === undefined ? gossipCapacity(node) : capacityOf(usage);
}

/** The open runs that have spent the store's reserve. */
export async function readReserveHolders(node: RunningNode, capacity: Capacity | undefined): Promise<string[]> {
  if (capacity === undefined || !holdsBackRuns(capacity)) return [];
  const [stored] = await readCoordinator(node, [{ kind: 'get', key: KEYS.reserveHolders }]);
  const ids = ((stored && foundIn(stored)?.value) ?? []) as readonly string[];
  if (ids.length === 0) return [];
  // The dispatcher updates the list only while runs wait.
  const open = await readCoordinator(
    node,
    ids.map((id) => ({ kind: 'get', key: openKey(id) })),
  );
  return ids.filter((_id, at) => open[at] !== undefined && foundIn(open[at]) !== undefined);
}

/** Logs that the store is filling up, or has dropped history. It uses no timer, so that an idle node stays asleep. */
export function capacityWarningsPart(coordinator: string, log: Log): NodePart {
  const warnedMs = new Map<string, number>();
  let running: RunningNode | undefined;
  let checkedMs = -Infinity;
  const warn = (message: string, fields: Parameters<Log>[2]): void => {
    if (performance.now() - (warnedMs.get(message) ?? -Infinity) < WARN_EVERY_MS) return;
    warnedMs.set(message, performance.now());
    log('warn', message, fields);
  };
  const check = (capacity: Capacity | undefined): void => {
    if (capacity === undefined || !isNearlyFull(capacity)) return;
    const { used, limit, unit } = capacity;
    const limitField = unit === 'bytes' ? 'newWorkRefusedFromBytes' : 'newWorkRefusedFromRegisters';
    warn('state-large', { [unit]: used, [limitField]: limit, remedy: capacityRemedy(coordinator) });
  };
  return {
    started: (node) => void (running = node),
    observedTypes: [
      'task-accepted',
      'task-rejected',
      'raft-state-large',
      'store-state-large',
      'history-dropped',
      'dedupe-keys-high',
    ],
    observed({ observation: { type, size, maxStateBytes, count, countMax } }) {
      if (type === 'dedupe-keys-high')
        return warn(type, { keys: Number(count), newKeysRefusedFrom: Number(countMax), remedy: KEYS_REMEDY });
      if (type === 'history-dropped')
        return warn(type, {
          reason: 'the store needed space, and dropped the inputs and results of finished runs that are not archived',
          remedy: `enable or repair the archive, ${capacityRemedy(coordinator)}`,
        });
      // Snapshots also warn on nodes that take no submissions.
      if (size !== undefined) return check(capacityOf({ bytes: Number(size), maxBytes: Number(maxStateBytes) }));
      // The submissions of one batch need only one check.
      if (running === undefined || (type === 'task-accepted' && performance.now() - checkedMs < 1)) return;
      checkedMs = performance.now();
      const usage = running.stateOf(SCHEDULER_ACTOR, ({ store }: { readonly store: StoreClient }) => store.usage);
      check(usage ? capacityOf(usage) : gossipCapacity(running));
    },
  };
}
