import { execFile } from 'node:child_process';
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import {
  comparisonType,
  describeOutcome,
  describeStrategies,
  type ExplorationComparison,
  type Outcome,
} from './exploration-results.js';
import { corpusFilesUnder, readCorpus, type PlantedBug } from '../props/mutation/corpus.js';
import { findProjectRoot } from '../props/mutation/project-root.js';
import { ScratchBuild } from '../props/mutation/scratch-build.js';
import { findStrategy, isSeedStrategy } from '../sim/exploration/index.js';
import type { StrategyOutcome } from './exploration-run.js';
import { flag, parseFlags } from './flags.js';
import { printTable } from './tables.js';

const run = promisify(execFile);
/** The exhaustive strategy is left out, because the built-in scenarios are too large for it. */
const STRATEGIES = ['swarm', 'portfolio', 'pct', 'coverage', 'random'];
/**
 * A search has a budget of CPU time, but on a shared machine it takes longer in wall time. The search process is killed
 * once its wall time exceeds this multiple of the budget, plus `GRACE_MS`.
 */
const WALL_TIMES_CPU = 30;
const GRACE_MS = 120_000;

/** The results so far, saved to a file after each search. */
class Results {
  private readonly outcomes = new Map<string, Record<string, Outcome>>();

  constructor(
    private readonly corpus: readonly PlantedBug[],
    private readonly path: string | undefined,
  ) {
    if (path === undefined || !existsSync(path)) return;
    const before = comparisonType.parse(JSON.parse(readFileSync(path, 'utf8')));
    for (const { bug, outcomes } of before.bugs) this.outcomes.set(bug, { ...outcomes });
  }

  of(bug: string, strategy: string): Outcome | undefined {
    return this.outcomes.get(bug)?.[strategy];
  }

  take(bug: string, strategy: string, outcome: Outcome): void {
    this.outcomes.set(bug, { ...this.outcomes.get(bug), [strategy]: outcome });
    if (this.path === undefined) return;
    writeFileSync(`${this.path}.part`, `${JSON.stringify(this.comparison(), null, 1)}\n`);
    renameSync(`${this.path}.part`, this.path);
  }

  comparison(): ExplorationComparison {
    const measured = new Set([...this.outcomes.values()].flatMap((outcomes) => Object.keys(outcomes)));
    const known = this.corpus.filter(({ name }) => this.outcomes.has(name));
    return {
      version: 2,
      node: process.version,
      processor: cpus()[0]?.model ?? 'unknown',
      strategies: STRATEGIES.filter((strategy) => measured.has(strategy)),
      bugs: known.map(({ name: bug, scenario, expects }) => ({
        bug,
        scenario,
        expects,
        outcomes: this.outcomes.get(bug)!,
      })),
    };
  }
}

async function search(
  scratch: ScratchBuild,
  results: Results,
  bug: PlantedBug,
  strategy: string,
  budgetMs: number,
): Promise<void> {
  const before = results.of(bug.name, strategy);
  if (before !== undefined && (before.found || before.budgetMs >= budgetMs)) return;
  const remove = await scratch.plant(bug);
  try {
    const outcome = await searchFurther(scratch, bug, strategy, budgetMs, before);
    results.take(bug.name, strategy, { ...outcome, budgetMs });
    process.stderr.write(`${strategy}, ${bug.name}: ${describeOutcome({ ...outcome, budgetMs })}\n`);
  } finally {
    remove();
  }
}

/**
 * Continues an earlier search for a bug with a larger CPU budget. If each run depends only on its seed, as with
 * `random`, the search continues at the next untried seed. A strategy that learns from earlier runs, such as
 * `coverage`, starts again from seed 1.
 */
async function searchFurther(
  scratch: ScratchBuild,
  { scenario, expects }: PlantedBug,
  strategy: string,
  budgetMs: number,
  before: Outcome | undefined,
): Promise<StrategyOutcome> {
  const name = findStrategy(strategy);
  const done = name !== undefined && isSeedStrategy(name) ? before : undefined;
  const { runs = 0, cpuMs = 0 } = done ?? {};
  const child = join(scratch.root, 'dist/bench/exploration-run.js');
  const args = [scenario, strategy, expects, String(Math.max(1, budgetMs - cpuMs)), String(runs + 1)];
  const { stdout } = await run(process.execPath, [child, ...args], {
    timeout: budgetMs * WALL_TIMES_CPU + GRACE_MS,
    encoding: 'utf8',
  });
  const outcome = JSON.parse(stdout) as StrategyOutcome;
  return { ...outcome, runs: runs + outcome.runs, cpuMs: cpuMs + outcome.cpuMs };
}

const HELP = `Runs each search strategy against each planted bug, with a budget of CPU seconds on one core. It takes an
hour or more. The --json file is read at the start and saved after every search. A bug that was found is not searched for
again. A bug that was missed is searched for again only if the budget has grown.`;

const flags = parseFlags(HELP, {
  budget: flag.number('the seconds for each bug and strategy', 60, 1, 1e6),
  only: flag.repeated("part of a bug's name, or a whole scenario name"),
  strategy: flag.someOf('the strategies', STRATEGIES),
  json: flag.text('the file of the results'),
});
const root = findProjectRoot('bench exploration');
const corpus = readCorpus(corpusFilesUnder(root));
const results = new Results(corpus, flags.json);
const isAsked = ({ name, scenario }: PlantedBug): boolean =>
  flags.only?.some((part) => name.includes(part) || scenario === part) ?? true;
const scratch = new ScratchBuild(root);
try {
  for (const strategy of flags.strategy) {
    for (const bug of corpus.filter(isAsked)) await search(scratch, results, bug, strategy, 1000 * flags.budget);
  }
} finally {
  scratch.remove();
}

const comparison = results.comparison();
const { strategies, bugs } = comparison;
console.log('Runs and CPU seconds until each bug was found. A dash means that it was not found.');
printTable(
  ['bug', 'scenario', ...strategies],
  bugs.map(({ bug, scenario, outcomes }) => [
    bug,
    scenario,
    ...strategies.map((one) => describeOutcome(outcomes[one])),
  ]),
);
const [heads = [], ...rows] = describeStrategies(comparison);
printTable(heads, rows);
