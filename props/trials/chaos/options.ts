import type { ComparedCoordinator } from '../cluster/coordinators.js';

export const FAULT_KINDS = Object.freeze(['kill', 'pause', 'partition', 'slow-disk', 'full-disk', 'clock'] as const);
export type FaultKind = (typeof FAULT_KINDS)[number];

/** The options of `orrery chaos`. Times are in milliseconds. */
export interface ChaosFlags {
  readonly for: number;
  readonly round: number;
  readonly seed: number;
  readonly faults: readonly FaultKind[];
  readonly coordinator: ComparedCoordinator;
  readonly nodes: number;
  readonly rate: number;
  readonly json?: string;
}
