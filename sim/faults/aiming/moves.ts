import type { FaultEntry } from '../fault-entry.js';
import { faultEntry, faultFamilies } from '../registry.js';
import type { ActivityType } from './activity.js';

/**
 * A kind of fault, and where it goes: to the node that acted, to the other end of its socket, to the link between them, or
 * to the link of a caller that is waiting for the node's response.
 */
export interface Move {
  readonly entry: FaultEntry;
  readonly side: 'self' | 'peer' | 'link' | 'caller';
  readonly weight: number;
}

/** By kind of fault, or by family. The kinds of a family that are not listed share the family's weight. */
type Weights = Readonly<Record<string, number>>;

const LINK: Weights = Object.freeze({
  reset: 12,
  partition: 4,
  hold: 4,
  'half-open': 3,
  'slow-link': 2,
  drop: 1,
  delays: 2,
});
const NODE: Weights = Object.freeze({ crash: 8, pause: 4, 'clock-jump': 4, 'slow-node': 1, disk: 1, failover: 8 });
const CALLER: Weights = Object.freeze({ reset: 16 });
const FILE: Weights = Object.freeze({ crash: 16, pause: 1, disk: 4 });
const TIMER: Weights = Object.freeze({ crash: 4, pause: 4, 'clock-jump': 4, 'clock-skew': 1 });

/** A fault starts just after its activity, while the message is in flight. So a fault on the peer comes before the read. */
const WEIGHTS: Readonly<Record<ActivityType, Partial<Record<Move['side'], Weights>>>> = Object.freeze({
  'socket:connect': { caller: CALLER, link: { ...LINK, reset: 0 }, peer: { ...NODE, pause: 8 } },
  'socket:request': { caller: CALLER, link: LINK, peer: { ...NODE, 'slow-statement': 2 }, self: NODE },
  'socket:response': { link: { ...LINK, reset: 30 }, self: { ...NODE, crash: 24 }, peer: { pause: 4, crash: 4 } },
  'socket:read': { link: LINK, self: NODE },
  'socket:close': {},
  'lock:wait': {},
  'file:write': { caller: { reset: 4 }, self: FILE },
  'file:call': {},
  'file:sync': { self: FILE },
  'timer:set': { caller: { reset: 4 }, self: TIMER },
  'timer:fire': { self: TIMER },
  'timer:wake': {},
  'actor:start': {},
  'actor:write': { caller: CALLER, self: NODE },
});

/** These disk faults do nothing unless the node also crashes. */
const CRASH_BIASES = Object.freeze(['unsynced-lost', 'rename-lost', 'torn-bytes', 'torn-sectors']);

export function familyOf(entry: FaultEntry): string {
  return faultFamilies.find(({ entries }) => entries.includes(entry))!.name;
}

/** Whether this kind of fault has its whole effect on a process when it starts. */
export function isInstant(kind: string): boolean {
  return kind === 'reset' || kind === 'reset-connection' || !faultEntry(kind).lasts;
}

export function isCrashBias({ name }: FaultEntry): boolean {
  return CRASH_BIASES.includes(name);
}

export function movesAfter(type: ActivityType, enabled: readonly FaultEntry[]): readonly Move[] {
  const entries = enabled.filter((entry) => !isCrashBias(entry) && entry.costClass !== 'diskLost');
  return (['link', 'caller', 'self', 'peer'] as const).flatMap((side) => {
    const weights = WEIGHTS[type][side] ?? {};
    const unlisted = entries.filter(({ name }) => weights[name] === undefined).map(familyOf);
    const shareOf = (family: string): number =>
      (weights[family] ?? 0) / unlisted.filter((other) => other === family).length;
    return entries
      .map((entry) => ({ entry, side, weight: weights[entry.name] ?? shareOf(familyOf(entry)) }))
      .filter(({ weight }) => weight > 0);
  });
}
