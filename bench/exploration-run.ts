// Runs one search strategy on one scenario. This is a separate process, because it runs from a build that may contain
// an injected bug.
import { parseArgs } from 'node:util';
import { builtInReference } from '../props/built-in-scenarios.js';
import { createCalendar } from '../runtime/node/calendar.js';
import { exploreInline, findStrategy } from '../sim/exploration/index.js';
import { loadScenario } from '../sim/loading/load-scenario.js';

const RUNS_MAX = 1_000_000;

/** The result of one search. This process prints it to stdout, and `bench/exploration.ts` reads it. */
export interface StrategyOutcome {
  readonly found: boolean;
  readonly runs: number;
  /**
   * The CPU time of the search, including the JIT and GC threads. For a resumed search, this includes the time before
   * it was resumed.
   */
  readonly cpuMs: number;
  readonly statesSeen: number;
}

/** Uses CPU time rather than wall time, because the machine may be shared. */
function spentMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

async function main(): Promise<void> {
  const options = { scenario: { type: 'string' }, strategy: { type: 'string' }, expects: { type: 'string' } } as const;
  const budget = {
    'budget-ms': { type: 'string', default: '60000' },
    'first-seed': { type: 'string', default: '1' },
  } as const;
  const { values } = parseArgs({ options: { ...options, ...budget } });
  const strategy = findStrategy(values.strategy ?? '');
  const reference = builtInReference(values.scenario ?? '');
  if (strategy === undefined || reference === undefined)
    throw new Error('--scenario, --strategy and --expects are required');
  const scenario = await loadScenario(reference);
  const startedMs = spentMs();
  const endsMs = startedMs + Number(values['budget-ms']);
  const { found, runs, confidence } = exploreInline({
    strategy,
    scenario,
    params: reference.params,
    firstSeed: Number(values['first-seed']),
    lastSeed: RUNS_MAX,
    calendar: createCalendar(),
    isWanted: ({ violations }) => violations.some(({ property }) => property === values.expects),
    isOver: () => spentMs() > endsMs,
  });
  const cpuMs = Math.round(spentMs() - startedMs);
  const outcome: StrategyOutcome = { found: found !== undefined, runs, cpuMs, statesSeen: confidence.statesSeen };
  process.stdout.write(`${JSON.stringify(outcome)}\n`);
}

await main();
