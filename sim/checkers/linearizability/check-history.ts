import { isOpen, type Operation } from '../histories/index.js';
import type { Counterexample } from './counterexample.js';
import type { Model } from './model.js';
import { PartitionCheck } from './partition-check.js';
import type { Algorithm } from './search.js';

/**
 * `legal` means linearizable and `illegal` means not linearizable. `unknown` means that a limit was reached first;
 * never treat it as `legal`.
 */
export type Verdict = 'legal' | 'illegal' | 'unknown';
export const ALGORITHMS: readonly Algorithm[] = ['wgl', 'jit'];

export interface CheckOptions {
  readonly algorithm?: Algorithm;
  /** The maximum number of transitions to try, summed over all partitions. Default: unlimited. */
  readonly stepsMax?: number;
  /**
   * Called about every thousand steps. Return false to stop. Use it for timeouts and progress reports. Default: never
   * stop.
   */
  readonly goesOn?: (progress: CheckProgress) => boolean;
}

export interface CheckProgress {
  readonly steps: number;
  readonly parts: number;
  readonly partsDone: number;
}

/** The result for one partition of the history. */
export interface PartResult {
  readonly key: string | null;
  readonly verdict: Verdict;
  readonly operations: number;
  readonly steps: number;
  /**
   * A valid linearization, if a search found one. Operations with an unknown outcome are left out unless they are
   * needed to explain a result.
   */
  readonly order?: readonly Operation[];
}

export interface CheckResult {
  readonly verdict: Verdict;
  readonly operations: number;
  /** The number of operations with an unknown outcome. */
  readonly openOperations: number;
  readonly steps: number;
  /** One result per partition. Once a partition is illegal, checking stops and the unfinished ones are `unknown`. */
  readonly parts: readonly PartResult[];
  readonly counterexample?: Counterexample;
  /** Why the history is illegal, if there is no counterexample. */
  readonly explanation?: string | undefined;
  /** The limit that made the verdict `unknown`. */
  readonly unknownBecause?: 'steps' | 'time' | 'memory';
}

/** Each round gives every partition a *slice* of steps, which doubles from round to round. */
const FIRST_SLICE_STEPS = 4096;
const SLICE_STEPS_MAX = 65_536;
/** The steps between calls to `goesOn`. It is small because one step may copy a state of several megabytes. */
const ASK_EVERY_STEPS = 1024;

/**
 * Checks whether a history is linearizable (Herlihy and Wing, 1990). A history is linearizable if each operation can
 * take effect at one instant between its invocation and its completion, such that the model produces every recorded
 * result.
 *
 * Partitions are searched round-robin, so a hard partition does not delay an easy counterexample in another. The result
 * is deterministic unless `goesOn` stops the search.
 */
export function checkLinearizable<State>(
  model: Model<State>,
  operations: readonly Operation[],
  options: CheckOptions = {},
): CheckResult {
  const { algorithm = 'wgl' } = options;
  const inOrder = operations.toSorted((a, b) => a.calledAt - b.calledAt);
  const parts = [...partition(model, inOrder)].map(([key, own]) => new PartitionCheck(model, key, own, algorithm));
  const { steps, unknownBecause } = checkRoundRobin(parts, options);
  const illegal = parts.find(({ status }) => status === 'illegal');
  const totals = {
    operations: operations.length,
    openOperations: operations.filter(isOpen).length,
    steps,
    parts: parts.map(partResult),
  };
  if (illegal !== undefined) return { verdict: 'illegal', ...totals, counterexample: illegal.counterexample() };
  if (parts.every(({ status }) => status === 'legal')) return { verdict: 'legal', ...totals };
  // If no limit of the caller stopped the check, a search has run out of memory.
  return { verdict: 'unknown', ...totals, unknownBecause: unknownBecause ?? 'memory' };
}

/** Groups operations by the model's partition key. Partitions are in order of first appearance. */
export function partition<State>(
  model: Model<State>,
  operations: readonly Operation[],
): ReadonlyMap<string | null, readonly Operation[]> {
  return Map.groupBy(operations, (operation) => model.partition?.(operation) ?? null);
}

/** Checks the partitions until all have a verdict, one is illegal, or the limit `unknownBecause` is reached. */
function checkRoundRobin<State>(
  parts: readonly PartitionCheck<State>[],
  { stepsMax = Infinity, goesOn = () => true }: CheckOptions,
): { readonly steps: number; readonly unknownBecause?: 'steps' | 'time' } {
  let steps = 0;
  let waiting = parts;
  const mayGoOn = (): boolean => goesOn({ steps, parts: parts.length, partsDone: parts.length - waiting.length });
  for (let slice = FIRST_SLICE_STEPS; waiting.length > 0; slice = Math.min(slice * 2, SLICE_STEPS_MAX)) {
    for (const part of waiting) {
      for (let done = 0; part.status === 'searching' && done < slice; done += ASK_EVERY_STEPS) {
        if (steps >= stepsMax) return { steps, unknownBecause: 'steps' };
        if (!mayGoOn()) return { steps, unknownBecause: 'time' };
        const before = part.steps;
        part.advance(Math.min(ASK_EVERY_STEPS, stepsMax - steps), mayGoOn);
        steps += part.steps - before;
      }
      if (part.status === 'illegal') return { steps };
    }
    waiting = waiting.filter(({ status }) => status === 'searching');
  }
  return { steps };
}

function partResult<State>({ key, status, steps, operations, order }: PartitionCheck<State>): PartResult {
  const verdict = status === 'legal' || status === 'illegal' ? status : 'unknown';
  const result = { key, verdict, operations: operations.length, steps } as const;
  return order === undefined ? result : { ...result, order };
}
