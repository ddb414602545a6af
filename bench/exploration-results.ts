import { z } from 'zod';

const outcome = z.object({
  found: z.boolean(),
  runs: z.number(),
  /**
   * The CPU time of the search, including the JIT and GC threads. For a resumed search, this includes the time before
   * it was resumed.
   */
  cpuMs: z.number(),
  statesSeen: z.number(),
  budgetMs: z.number(),
});
/** The results file of `npm run bench -- exploration --json`. */
export const comparisonType = z.object({
  version: z.literal(2),
  node: z.string(),
  processor: z.string(),
  strategies: z.array(z.string()),
  bugs: z.array(
    z.object({
      bug: z.string(),
      scenario: z.string(),
      expects: z.string(),
      /** The outcomes, keyed by strategy. */
      outcomes: z.record(z.string(), outcome),
    }),
  ),
});
export type Outcome = z.infer<typeof outcome>;
export type ExplorationComparison = z.infer<typeof comparisonType>;

/** Formats an outcome as `17 runs, 2.4 s`. A leading dash means that the bug was not found. */
export function describeOutcome(tried: Outcome | undefined): string {
  if (tried === undefined) return '';
  const { found, runs, cpuMs } = tried;
  return `${found ? '' : '- '}${runs} ${runs === 1 ? 'run' : 'runs'}, ${inSeconds(cpuMs)}`;
}

/** Returns a header and one row per strategy. A row shows how many bugs the strategy found and how long it took. */
export function describeStrategies(comparison: ExplorationComparison): readonly (readonly string[])[] {
  const rows = comparison.strategies.map((strategy) => rowOf(comparison, strategy));
  return [['strategy', 'found', 'median', 'p90', 'total', 'limit per bug'], ...rows];
}

function rowOf({ bugs }: ExplorationComparison, strategy: string): readonly string[] {
  const tried = bugs.flatMap(({ outcomes }) => outcomes[strategy] ?? []);
  const times = tried.map(({ found, cpuMs }) => (found ? cpuMs : Infinity)).sort((a, b) => a - b);
  const within = (percent: number): number => times[Math.ceil((times.length * percent) / 100) - 1] ?? Infinity;
  const foundCount = tried.filter(({ found }) => found).length;
  const totalMs = tried.reduce((sum, { cpuMs }) => sum + cpuMs, 0);
  const budgetMs = tried.reduce((most, { budgetMs }) => Math.max(most, budgetMs), 0);
  return [strategy, `${foundCount} of ${tried.length}`, ...[within(50), within(90), totalMs, budgetMs].map(inSeconds)];
}

function inSeconds(ms: number): string {
  return ms === Infinity ? 'not found' : `${(ms / 1000).toFixed(1)} s`;
}
