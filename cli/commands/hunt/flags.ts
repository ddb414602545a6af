import { availableParallelism } from 'node:os';

export interface HuntFlags {
  /** The options that the command line has, such as `--seeds`. */
  readonly given?: readonly string[];
  readonly seeds: string;
  readonly only?: string;
  readonly shard?: string;
  readonly merge?: readonly string[];
  readonly placement: string;
  readonly workers?: number;
  readonly plan?: string;
  readonly from?: string;
  readonly fromMs?: number;
  readonly byCause?: boolean;
  readonly report?: string;
  readonly json?: string;
  readonly out: string;
  readonly collect?: number;
  readonly keepGoing?: true;
  readonly accept?: readonly string[];
  readonly failOnWarnings?: true;
  readonly timeBudget?: number;
  readonly resume?: string;
  readonly verify?: boolean;
  readonly guard: boolean;
  readonly seedTimeout: number;
  readonly maxSteps?: number;
  readonly seedMemory?: number;
  readonly minimise?: true;
  readonly explore: string;
  readonly exploreEvents?: number;
  readonly exploreCrashes?: number;
}

export function defaultWorkers(isThreaded: boolean): number {
  const cores = availableParallelism();
  // When a simulation spreads its nodes over threads, a single seed keeps more than one core busy.
  return isThreaded ? Math.max(1, Math.floor(cores / 2)) : cores;
}
