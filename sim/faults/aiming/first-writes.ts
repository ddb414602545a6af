import type { NodeId } from '../../../runtime/actor/address.js';
import type { PlacedActivity } from './activity.js';

/** The first time that a process asked its actors or its peers for a kind of write. */
export interface FirstWrite {
  readonly node: NodeId;
  readonly subject: string;
  readonly atMs: number;
  /** The delay of a timer that the process has just set, which is probably the write's timeout. */
  readonly timeoutMs: number | undefined;
}

/** Collects the first writes of a run, so that the minimiser can aim a fault at each. */
export class FirstWrites {
  private readonly writes = new Map<string, FirstWrite>();
  private readonly timers = new Map<NodeId, PlacedActivity>();

  add(node: NodeId, activity: PlacedActivity): void {
    const { type, subject, atUs } = activity;
    if (type === 'timer:set') this.timers.set(node, activity);
    if (type !== 'actor:write' || this.writes.has(`${node} ${subject}`)) return;
    const timeoutMs = timeoutMsAt(atUs, this.timers.get(node));
    this.writes.set(`${node} ${subject}`, { node, subject, atMs: atUs / 1000, timeoutMs });
  }

  /** In time order. */
  all(): readonly FirstWrite[] {
    return [...this.writes.values()];
  }
}

/** The delay of a node's latest `timer:set`, if that happened at this very time. */
export function timeoutMsAt(atUs: number, timer: PlacedActivity | undefined): number | undefined {
  return timer?.atUs === atUs && timer.delayUs ? timer.delayUs / 1000 : undefined;
}
