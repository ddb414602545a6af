import { required } from '../../runtime/assert.js';
import type { FaultEntry } from './fault-entry.js';
import { clockFaults } from './kinds/clock.js';
import { databaseFaults } from './kinds/database.js';
import { diskCrashFaults } from './kinds/disk-crash.js';
import { diskDamageFaults } from './kinds/disk-damage.js';
import { diskFaults } from './kinds/disk.js';
import { faultPointFaults } from './kinds/fault-point.js';
import { delayFaults } from './kinds/network-delays.js';
import { partitionFaults } from './kinds/network-partitions.js';
import { messageFaults } from './kinds/network.js';
import { replacementFaults } from './kinds/process-replacement.js';
import { processFaults } from './kinds/process.js';

/**
 * A group of fault kinds that affect the same subsystem, such as the disk. Each seed first picks groups and then picks
 * kinds within them, so that a large group does not crowd out a small one.
 */
export interface FaultFamily {
  readonly name: string;
  readonly entries: readonly FaultEntry[];
}

export const faultFamilies: readonly FaultFamily[] = [
  { name: 'process', entries: [...processFaults, ...replacementFaults] },
  { name: 'partitions', entries: partitionFaults },
  { name: 'messages', entries: messageFaults },
  { name: 'delays', entries: delayFaults },
  { name: 'clock', entries: clockFaults },
  { name: 'disk', entries: [...diskFaults, ...diskCrashFaults, ...diskDamageFaults] },
  { name: 'code', entries: faultPointFaults },
  { name: 'database', entries: databaseFaults },
];

export const faultRegistry: ReadonlyMap<string, FaultEntry> = new Map(
  faultFamilies.flatMap(({ entries }) => entries.map((entry) => [entry.name, entry] as const)),
);

export function faultEntry(name: string): FaultEntry {
  return required(faultRegistry.get(name), `the fault named ${name}`);
}
