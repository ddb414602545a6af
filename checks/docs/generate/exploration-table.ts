import { z } from 'zod';
import { table } from './markdown-table.js';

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

/** The pages that show the benchmark results. The first summarises each strategy, and the second lists each bug. */
export const EXPLORATION_PAGES = Object.freeze(['docs/reference/strategies.md', 'props/planted/README.md'] as const);
type ExplorationPage = (typeof EXPLORATION_PAGES)[number];

const MARKED_SECTION = /(<!-- exploration:begin -->\n)[^]*?(\n<!-- exploration:end -->)/;

/**
 * Returns the page with the results table inserted between the page's marker comments.
 * @throws if the results are invalid or the markers are missing.
 */
export function withMeasurements(path: ExplorationPage, page: string, measurements: string): string {
  if (!MARKED_SECTION.test(page))
    throw new Error(`${path} lacks the markers <!-- exploration:begin --> and <!-- exploration:end -->. Add them.`);
  const comparison = comparisonType.parse(JSON.parse(measurements));
  const shown = path === 'docs/reference/strategies.md' ? strategySummary(comparison) : bugTable(comparison);
  return page.replace(MARKED_SECTION, (_, before: string, after: string) => `${before}\n${shown}\n${after}`);
}

function strategySummary(comparison: ExplorationComparison): string {
  const { node, processor, bugs } = comparison;
  const [head = [], ...rows] = describeStrategies(comparison);
  const unfound = bugs.filter((one) => !Object.values(one.outcomes).some(({ found }) => found)).map(({ bug }) => bug);
  return [
    `Each search used one core (${processor}, Node ${node}). The figures are CPU times, because the machine was shared. ` +
      'For the median and p90, a bug that was not found counts as slower than any other.',
    table(head, rows),
    unfound.length === 0
      ? 'Every bug was found by at least one strategy.'
      : `Not found by any strategy: ${unfound.join(', ')}.`,
    verdictOf(comparison),
  ].join('\n\n');
}

function bugTable({ strategies, bugs }: ExplorationComparison): string {
  const rows = bugs.map(({ bug, scenario, outcomes }) => [
    bug,
    scenario,
    ...strategies.map((strategy) => describeOutcome(outcomes[strategy])),
  ]);
  return table(['bug', 'scenario', ...strategies], rows);
}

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

function verdictOf(comparison: ExplorationComparison): string {
  const favoured = favouredStrategy(comparison);
  if (favoured !== undefined) return `\`${favoured}\` performs best, so it is the default.`;
  return 'The comparison is incomplete: some strategies have not been run on every bug.';
}

/**
 * Returns the strategy that found the most bugs. Ties go to the lower total time. Returns undefined unless at least two
 * strategies were run, each on every bug.
 */
export function favouredStrategy(comparison: ExplorationComparison): string | undefined {
  const { strategies, bugs } = comparison;
  const isTried = (strategy: string): boolean => bugs.every(({ outcomes }) => outcomes[strategy] !== undefined);
  if (strategies.length < 2 || !strategies.every(isTried)) return undefined;
  const summaries = strategies.map((name) => ({ name, ...summaryOf(comparison, name) }));
  summaries.sort((a, b) => b.found - a.found || a.totalMs - b.totalMs);
  return summaries[0]?.name;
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
