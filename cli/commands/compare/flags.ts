import type { ComparedCoordinator } from '../../../props/trials/cluster/coordinators.js';
import type { SituationName } from '../../../web/report/comparison.js';

export interface CompareFlags {
  readonly tasks?: string;
  readonly coordinators: readonly ComparedCoordinator[];
  readonly situations?: readonly SituationName[];
  readonly seeds: string;
  readonly workers?: number;
  readonly threadSeeds: number;
  readonly threadMs?: number;
  readonly report?: string;
  readonly real?: true;
  readonly runs?: number;
  readonly out: string;
  readonly json?: string;
}
