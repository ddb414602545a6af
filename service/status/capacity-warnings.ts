import type { StoreClient } from '../../protocols/recipes/client/client.js';
import type { RunningNode } from '../../runtime/node/index.js';
import { performance } from '../../runtime/node/real-time.js';
import { SCHEDULER_ACTOR } from '../../scheduler/requests/index.js';
import { KEYS_REMEDY } from '../../scheduler/retention/index.js';
import type { NodePart } from '../lifecycle/node-part.js';
import type { Log } from '../log/log.js';
import { capacityOf, capacityRemedy, gossipCapacity, isNearlyFull, type Capacity } from './capacity.js';

const WARN_EVERY_MS = 60_000;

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
