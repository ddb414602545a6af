// Runs one search strategy on one scenario. This is a separate process, because it runs from a build that may contain
// an injected bug. Arguments: SCENARIO STRATEGY PROPERTY BUDGET_MS FIRST_SEED.
import { builtInReference } from '../props/built-in-scenarios.js';
import { createCalendar } from '../runtime/node/calendar.js';
import { exploreInline, findStrategy } from '../sim/exploration/index.js';
import { loadScenario } from '../sim/loading/load-scenario.js';
import type { Outcome } from './exploration-results.js';
import { usedCpuMs } from './usage.js';

const RUNS_MAX = 1_000_000;

/** The result of one search. This process prints it to stdout, and `bench/exploration.ts` reads it. */
export type StrategyOutcome = Omit<Outcome, 'budgetMs'>;

const [, , scenarioName = '', strategyName = '', expects, budgetMs, firstSeed] = process.argv;
const strategy = findStrategy(strategyName);
const reference = builtInReference(scenarioName);
if (strategy === undefined || reference === undefined) throw new Error('the scenario or the strategy is unknown');
const scenario = await loadScenario(reference);
const startedMs = usedCpuMs();
const endsMs = startedMs + Number(budgetMs);
const { found, runs, confidence } = exploreInline({
  strategy,
  scenario,
  params: reference.params,
  firstSeed: Number(firstSeed),
  lastSeed: RUNS_MAX,
  calendar: createCalendar(),
  isWanted: ({ violations }) => violations.some(({ property }) => property === expects),
  isOver: () => usedCpuMs() > endsMs,
});
const cpuMs = Math.round(usedCpuMs() - startedMs);
const outcome: StrategyOutcome = { found: found !== undefined, runs, cpuMs, statesSeen: confidence.statesSeen };
process.stdout.write(`${JSON.stringify(outcome)}\n`);
