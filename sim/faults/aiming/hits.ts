import type { Setup } from '../../setup.js';
import type { Usage } from '../../properties/usage.js';
import type { DueFault } from '../fault-schedule.js';
import { isForMessage } from '../kinds/database.js';
import { isAimed, type PlacedActivity } from './activity.js';
import { familyOf, isCrashBias } from './moves.js';

/** These faults affect work that began before them. Other faults only affect what happens while they last. */
const INTERRUPTING = Object.freeze([
  'crash',
  'crash-loop',
  'failover',
  'wipe',
  'replace',
  'pause',
  'reset',
  'half-open',
  'clock-jump',
]);
/** A write counts as in progress for this long, because the next one may belong to the same update. */
const WRITE_US = 2_000;

/** Finds the faults of a run that hit work in progress, and the connections and files that they hit. */
export class Hits {
  private readonly faults = new Set<string>();
  private readonly hitResources = new Set<string>();
  /** The latest activity on each connection and file. */
  private readonly latest = new Map<string, PlacedActivity>();
  private readonly indexes: ReadonlyMap<string | undefined, number>;

  constructor({ nodes }: Setup) {
    this.indexes = new Map(nodes.map(({ id }, index) => [id, index]));
  }

  get count(): number {
    return this.faults.size;
  }

  add(activity: PlacedActivity, active: readonly DueFault[]): void {
    if (activity.resource === undefined) return;
    this.latest.set(activity.resource, activity);
    // A reset does all its damage when it starts, and data that is being read has already crossed the link.
    for (const fault of active) {
      const isPast =
        fault.entry.name === 'reset' ||
        isForMessage(fault.entry.name) ||
        (fault.entry.concerns === 'links' && activity.type === 'socket:read');
      if (!isPast) this.check(fault, activity);
    }
  }

  begin(fault: DueFault): void {
    const { entry, planned, dueUs } = fault;
    if (isForMessage(entry.name) && fault.activity !== undefined) return this.check(fault, fault.activity);
    const trigger = isAimed(planned) && 'on' in planned.at ? planned.at.on : undefined;
    if (trigger === 'actor:write') this.faults.add(planned.name);
    if (!INTERRUPTING.includes(entry.name)) return;
    if (trigger === 'timer:set') this.faults.add(planned.name);
    for (const activity of this.latest.values()) {
      const isInProgress = activity.peer === undefined ? dueUs - activity.atUs <= WRITE_US : activity.isLast !== true;
      if (isInProgress) this.check(fault, activity);
    }
  }

  recordUsage(usage: Usage): void {
    for (const [resource, { peer }] of this.latest)
      usage.addNames(peer === undefined ? 'file' : 'connection', [resource]);
    usage.addNames('hit', this.hitResources);
  }

  private check(fault: DueFault, activity: PlacedActivity): void {
    if (!this.affects(fault, activity)) return;
    this.faults.add(fault.planned.name);
    if (familyOf(fault.entry) !== 'clock') this.hitResources.add(activity.resource!);
  }

  private affects({ entry, target }: DueFault, { nodeIndex, peer }: PlacedActivity): boolean {
    const other = this.indexes.get(peer) ?? nodeIndex;
    if (entry.concerns === 'links')
      return other !== nodeIndex && target.links.some(({ from, to }) => from.includes(nodeIndex) && to.includes(other));
    if (!target.nodes.includes(nodeIndex) && !target.nodes.includes(other)) return false;
    return familyOf(entry) !== 'disk' || (peer === undefined && !isCrashBias(entry));
  }
}
