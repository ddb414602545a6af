import type { RunSpec, ScenarioReference } from '../../scenario.js';
import { describeDifference } from './describe-difference.js';
import type { EffectLog } from './effect-log.js';
import { freshRun, type FreshRequest, type Incarnation } from './fresh-run.js';

/** Why two runs of the same seed had different fingerprints. */
export interface Explanation {
  readonly text: string;
  /** A key that is equal for seeds that are nondeterministic in the same way. */
  readonly group: string;
}

export interface ExplainOptions {
  readonly isGuarded: boolean;
  /**
   * Lists of seeds for testing whether earlier runs leak state. Each attempt runs one list first, in the same thread as
   * the suspect seed. The lists are tried in order.
   */
  readonly before: readonly (readonly number[])[];
  readonly timeoutMs: number;
}

/**
 * A hypothesis about why a seed is nondeterministic. It is tested by rerunning the seed with `change` applied. If the
 * rerun differs, `means` is reported as the cause, and `called` labels the two runs in the report.
 */
interface Suspicion {
  readonly change: Partial<FreshRequest>;
  readonly means: string;
  readonly group: string;
  readonly called: readonly [string, string];
}

/**
 * Finds out why a seed is nondeterministic. It records the seed's effects in a fresh thread, then reruns the seed under
 * each suspected cause until one run differs. Never rejects.
 */
export async function explainNondeterminism(
  scenario: ScenarioReference,
  spec: RunSpec,
  { isGuarded, before, timeoutMs }: ExplainOptions,
): Promise<Explanation> {
  const alone: FreshRequest = { scenario, spec, isGuarded, before: [], isRecorded: true };
  try {
    const { log, incarnations } = await freshRun(alone, timeoutMs);
    for (const suspicion of suspicionsOf(before, incarnations)) {
      const found = await confirm({ ...alone, ...suspicion.change, isRecorded: false }, log, suspicion, timeoutMs);
      if (found !== undefined) return found;
    }
  } catch (error) {
    return { text: `the cause could not be determined: ${(error as Error).message}`, group: 'unexplained' };
  }
  const text = 'the seed is deterministic in a fresh thread, even after other seeds, so the cause occurs only rarely';
  return { text, group: 'unexplained' };
}

function suspicionsOf(before: ExplainOptions['before'], incarnations: readonly Incarnation[]): readonly Suspicion[] {
  return [
    {
      change: {},
      means: 'it differs from run to run, even in a fresh thread',
      group: 'by itself',
      called: ['in one run', 'in another'],
    },
    {
      change: { ownModules: incarnations },
      means: 'a module-level variable survives a crash or is shared between nodes',
      group: 'module state',
      called: ['with a shared module', 'with one module per incarnation'],
    },
    ...before.map((seeds) => ({
      change: { before: seeds },
      means: `an earlier run in the same process left state behind (${describeSeeds(seeds)} ran before it)`,
      group: 'left-over state',
      called: ['alone', 'after others'] as const,
    })),
  ];
}

async function confirm(
  request: FreshRequest,
  expected: EffectLog | undefined,
  { means, group, called }: Suspicion,
  timeoutMs: number,
): Promise<Explanation | undefined> {
  if (expected === undefined) throw new TypeError('a recorded run must have a log');
  const { difference } = await freshRun({ ...request, expected }, timeoutMs);
  if (difference === undefined) return undefined;
  const { kind, text } = describeDifference(difference, called);
  return { text: `${means}; ${text}`, group: `${group}, ${kind}` };
}

function describeSeeds(seeds: readonly number[]): string {
  const [first] = seeds;
  return seeds.length === 1
    ? `seed ${String(first)}`
    : `${seeds.length} seeds, ${String(first)} to ${String(seeds.at(-1))},`;
}
