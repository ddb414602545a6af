import { z } from 'zod';

const outcome = z.object({
  found: z.boolean(),
  runs: z.number(),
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
  const rows = comparison.strategies.map((strategy) => {
    const { found, tried, budgetMs, median, p90, totalMs } = summaryOf(comparison, strategy);
    return [
      strategy,
      `${found} of ${tried}`,
      inSeconds(median),
      inSeconds(p90),
      inSeconds(totalMs),
      inSeconds(budgetMs),
    ];
  });
  return [['strategy', 'found', 'median', 'p90', 'total', 'limit per bug'], ...rows];
}

function summaryOf({ bugs }: ExplorationComparison, strategy: string): StrategySummary {
  const tried = bugs.flatMap(({ outcomes }) => outcomes[strategy] ?? []);
  const times = tried.map(({ found, cpuMs }) => (found ? cpuMs : Infinity)).sort((a, b) => a - b);
  const within = (percent: number): number => times[Math.ceil((times.length * percent) / 100) - 1] ?? Infinity;
  return {
    found: tried.filter(({ found }) => found).length,
    tried: tried.length,
    budgetMs: tried.reduce((most, { budgetMs }) => Math.max(most, budgetMs), 0),
    median: within(50),
    p90: within(90),
    totalMs: tried.reduce((sum, { cpuMs }) => sum + cpuMs, 0),
  };
}

interface StrategySummary {
  readonly found: number;
  readonly tried: number;
  readonly budgetMs: number;
  readonly median: number;
  readonly p90: number;
  readonly totalMs: number;
}

function inSeconds(ms: number): string {
  return ms === Infinity ? 'not found' : `${(ms / 1000).toFixed(1)} s`;
}
