import { getOrInsert } from '../../../runtime/collections/lists.js';
import type { Monitor } from '../../../sim/properties/property.js';
import type { Setup } from '../../../sim/setup.js';
import { withExemptions } from '../../exemptions.js';
import { factOf } from '../facts.js';

/** A check of schedules that skips those for which `isLost` returns true. It calls `isLost` only at the end. */
type Check = (setup: Setup, isLost: (taskId: string) => boolean) => Monitor;

/** On gossip, a schedule is lost if every member that has seen it fails for good. This excuses only such schedules. */
export function onceSpread(check: Check): (setup: Setup) => Monitor {
  return (setup) =>
    withExemptions((excuses) => {
      const holders = new Map<string, Set<string>>();
      let healed: readonly string[] = [];
      const monitor = check(setup, (taskId) => {
        const nodes = holders.get(taskId);
        return excuses('schedule out of reach', nodes !== undefined && !healed.some((node) => nodes.has(node)));
      });
      return {
        observe(record) {
          const changed = factOf(record, 'schedule-changed');
          if (changed !== undefined) getOrInsert(holders, changed.taskId, () => new Set()).add(record.node);
          return monitor.observe?.(record);
        },
        end(end) {
          healed = end.core;
          return monitor.end?.(end);
        },
      };
    });
}
