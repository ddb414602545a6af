import type { KeyValue } from '../../../protocols/coordinator/index.js';
import { SCHEDULER_ACTOR } from '../../../scheduler/index.js';
import { KEYS, openKey } from '../../../scheduler/store/index.js';
import type { Monitor, Setup, Shared } from '../../../sim/index.js';
import { auditedRecords } from '../places.js';
import { RunLog } from '../run-log.js';
import { firstViolation } from '../../watching.js';

type ApiState = Readonly<Record<'orderLines' | 'debounceLines' | 'signalLines', ReadonlyMap<string, unknown>>>;

const IDLE_MS = 6_000;

/** An idle cluster has no wake markers and no locks of finished runs, and its API actors have no waiting requests. */
export function nothingIsLeftBehind(_setup: Setup, shared: Shared): Monitor {
  const log = shared.the(RunLog);
  return {
    end(end) {
      if (log.count(({ states }) => states.some(({ seenMs }) => seenMs > end.simulatedMs - IDLE_MS)) > 0)
        return undefined;
      return firstViolation(end.core, (node) => {
        const api = end.state(node, SCHEDULER_ACTOR) as ApiState | undefined;
        if (api === undefined) return undefined;
        const [line] = [...api.orderLines.keys(), ...api.debounceLines.keys(), ...api.signalLines.keys()];
        if (line !== undefined) return `${node} still has a line of requests for ${line}`;
        const records = auditedRecords(end, node);
        const isLeft = ({ key, value }: KeyValue): boolean =>
          key.startsWith(KEYS.wakes) || (key.startsWith(KEYS.orderLocks) && !records.has(openKey(value as string)));
        const left = [...records.values()].find(isLeft);
        return left && `the store still has ${left.key}`;
      });
    },
  };
}
