import { existsSync } from 'node:fs';
import { validateOptionNames } from '../../runtime/parsing/did-you-mean.js';
import type { FaultPlan } from '../faults/plan.js';
import type { Placement } from '../run.js';
import type { Scenario, ScenarioReference } from '../scenario.js';
import { loadScenario } from '../loading/load-scenario.js';
import { InvalidRun } from '../world/inputs/invalid-run.js';
import { expectationsOf } from '../usage/expectations.js';
import { FaultTotals } from '../usage/fault-totals.js';
import { validateAccept } from '../usage/findings.js';
import { findingsOf } from '../usage/hunt-findings.js';
import { usageWithScript } from '../usage/scripted-faults.js';
import { sampleSetups } from '../usage/sample-setups.js';
import { Usage } from '../properties/usage.js';
import { hunt, type ScenarioReport } from './hunt.js';
import { PlacedRun, type GuardedResult } from '../placement/placed-run.js';
import { validateScenario } from '../loading/validate-scenario.js';
import { missingOf, sometimesOf } from './outcomes/ending.js';
import type { FindingRules } from './outcomes/reduction.js';
import type { SeedOutcome } from './outcomes/seed-outcome.js';
import { countSeeds, parseSeedRange, type SeedRange } from './seed-range.js';
import { hasPassed } from './spare-cores/shared-seeds.js';

export interface ExploreOptions extends FindingRules {
  /** A number of seeds, starting at 1, or a range. Default 100. */
  readonly seeds?: number | SeedRange;
  /** How each run's nodes are distributed over threads. `threads` requires the scenario to be a `ScenarioReference`. */
  readonly placement?: Placement;
  /** Detect actor handlers that use real clocks, timers, randomness, promises or I/O. Default true. */
  readonly isGuarded?: boolean;
  /** A fault plan to use for every seed instead of a generated one. */
  readonly plan?: FaultPlan;
  /**
   * A run that takes longer than this many milliseconds fails, and the failure names the node and step at which the run
   * hung. Default 60,000.
   *
   * The timeout only works with a `ScenarioReference`, which runs in a worker thread that can be terminated. A scenario
   * object runs in this thread, where only an external timeout, such as that of a test runner that forks, can stop an
   * endless loop.
   */
  readonly runTimeoutMs?: number;
}

/** The result of `explore`. */
export interface Exploration extends Pick<ScenarioReport, 'faults' | 'findings' | 'ruledOut' | 'warnings' | 'races'> {
  readonly seedsRun: number;
  /** The first seed that did not pass, because of a violation or a nondeterministic call. */
  readonly failure: GuardedResult | undefined;
  /** For each `sometimes` property, the number of runs in which its condition occurred. */
  readonly reached: Readonly<Record<string, number>>;
}

export const EXPLORE_OPTIONS = Object.freeze([
  'seeds',
  'plan',
  'accept',
  'failOnWarnings',
  'placement',
  'isGuarded',
  'runTimeoutMs',
]);

const SEEDS = 100;
const RUN_TIMEOUT_MS = 60_000;
const NO_FINDINGS = Object.freeze({ findings: [], ruledOut: [], warnings: [] });

/**
 * Runs seeds one at a time until one fails. A `ScenarioReference` runs in a worker thread with a watchdog, and a
 * scenario object runs in this thread. To use all cores and get artifacts, use `orrery hunt`.
 * Rejects with `InvalidRun`, `InvalidPlan`, `ModuleNotUsable` or `BadInputError` if the scenario or plan is invalid,
 * and with `TypeError` if an option is unknown.
 */
export async function explore(
  scenario: Scenario | ScenarioReference,
  options: ExploreOptions = {},
): Promise<Exploration> {
  const invalid =
    validateOptionNames({ ...options, isPartial: undefined }, EXPLORE_OPTIONS) ?? validateAccept(options.accept);
  if (invalid !== undefined) throw new TypeError(`explore: ${invalid}`);
  const range = rangeOf(options.seeds);
  // When running from unbuilt sources, there is no worker module.
  if ('module' in scenario && existsSync(new URL('./worker.js', import.meta.url))) {
    return exploreWatched(scenario, range, options);
  }
  return exploreHere(scenario, options, (seed, run) => run(seed));
}

/** Like `explore` in this thread. `outcomeOf` is called for each seed in order, and may get the outcome from elsewhere. */
export async function exploreHere(
  scenario: Scenario | ScenarioReference,
  options: ExploreOptions & { readonly searchMemory?: SharedArrayBuffer },
  outcomeOf: (seed: number, run: (seed: number) => Promise<GuardedResult>) => Promise<GuardedResult>,
): Promise<Exploration> {
  const range = rangeOf(options.seeds);
  const placed = await placedRunOf(scenario, options);
  placed.searchMemory = options.searchMemory;
  const params = 'module' in scenario ? { params: scenario.params } : {};
  const plan = options.plan === undefined ? {} : { plan: options.plan };
  const reached: Record<string, number> = {};
  const [faults, usage] = [new FaultTotals(), new Usage()];
  try {
    for (let seed = range.first; seed <= range.last; seed++) {
      const outcome = await outcomeOf(seed, (next) =>
        placed.run({ seed: next, ...params, ...plan }, { trackUsage: true }),
      );
      faults.add(outcome.result.faults);
      const { usage: _usage, ...result } = outcome.result;
      usage.merge(usageWithScript(placed.scenario, outcome.result));
      for (const [name, count] of Object.entries(outcome.result.reached)) reached[name] = (reached[name] ?? 0) + count;
      if (!hasPassed(outcome)) {
        const failure = { ...outcome, result };
        return { seedsRun: seed - range.first + 1, failure, reached, faults: faults.byKind(), ...NO_FINDINGS };
      }
    }
    const setups = sampleSetups(placed.scenario, 'module' in scenario ? scenario.params : {}, range.first, range.last);
    const seeds = countSeeds(range);
    const missing = missingOf(sometimesOf(placed.scenario), seeds, reached, 'finished');
    const evidence = { seeds, usage, faults: faults.byKind(), missing, isWhole: options.isPartial !== true };
    const findings = findingsOf(expectationsOf(placed.scenario, setups, options.plan), evidence, options);
    return { seedsRun: seeds, failure: undefined, reached, faults: evidence.faults, ...findings };
  } finally {
    await placed.close();
  }
}

/** Runs a hunt on one worker thread. The hunt stops at the first failing seed. */
async function exploreWatched(
  reference: ScenarioReference,
  seeds: SeedRange,
  options: ExploreOptions,
): Promise<Exploration> {
  const { placement = { kind: 'inline' }, isGuarded = true, plan, runTimeoutMs = RUN_TIMEOUT_MS } = options;
  const { accept, failOnWarnings, isPartial = false } = options;
  let failure: GuardedResult | undefined;
  const [report] = await hunt({
    scenarios: [{ name: reference.export, reference }],
    seeds,
    placement,
    isGuarded,
    workers: 1,
    failuresWanted: 1,
    verify: 'none',
    accept,
    failOnWarnings,
    isPartial,
    ...(plan === undefined ? {} : { plan }),
    limits: { timeoutMs: runTimeoutMs },
    onOutcome: (_scenario, outcome) => (failure ??= failureOf(outcome)),
  });
  const { totals, reached, faults = {}, findings = [], ruledOut = [], warnings = [], races } = report!;
  return { seedsRun: totals.seeds, failure, reached, faults, findings, ruledOut, warnings, ...(races && { races }) };
}

function failureOf({ run, details }: SeedOutcome): GuardedResult | undefined {
  if (run.verdict === 'passed') return undefined;
  const { nondeterminism, verdict: _verdict, ...result } = run;
  const { setup, plan, faults } = details ?? { setup: { nodes: [], workload: [] }, plan: { faults: [] }, faults: {} };
  const verdict = run.violations.length === 0 ? 'passed' : 'failed';
  return {
    result: { ...result, verdict, setup, plan, faults },
    escapes: nondeterminism === undefined ? [] : [nondeterminism],
  };
}

/**
 * Applies the environment variable `ORRERY_SEEDS` to the seeds of a test.
 * @param onlySeeds The variable's value, a range `A..B`.
 */
export function seedsOfTest(
  { seeds, failOnWarnings }: Pick<ExploreOptions, 'seeds' | 'failOnWarnings'>,
  onlySeeds: string | undefined,
): FindingRules & { readonly seeds: SeedRange } {
  if (onlySeeds === undefined) return { seeds: rangeOf(seeds), failOnWarnings, isPartial: false };
  const chosen = parseSeedRange(onlySeeds);
  const { first, last } = rangeOf(seeds);
  return { seeds: chosen, failOnWarnings: false, isPartial: chosen.first > first || chosen.last < last };
}

export function rangeOf(seeds: number | SeedRange = SEEDS): SeedRange {
  const range = typeof seeds === 'number' ? { first: 1, last: seeds } : seeds;
  const isRange = Number.isSafeInteger(range.first) && Number.isSafeInteger(range.last) && range.first >= 0;
  if (!isRange || range.last < range.first) {
    throw new RangeError(
      `seeds ${JSON.stringify(seeds)}: expected a positive integer, or { first, last } with non-negative integers`,
    );
  }
  return range;
}

async function placedRunOf(scenario: Scenario | ScenarioReference, options: ExploreOptions): Promise<PlacedRun> {
  const isGuarded = options.isGuarded ?? true;
  const placement = options.placement ?? { kind: 'inline' };
  if ('module' in scenario) return PlacedRun.load(scenario, placement, isGuarded);
  const fault = validateScenario(scenario);
  if (fault !== undefined) throw new InvalidRun(`scenario ${String(scenario.name)}: ${fault}`);
  if (placement.kind === 'inline') return PlacedRun.inline(scenario, isGuarded);
  throw new RangeError(
    'placement threads: each thread must load the scenario itself, so pass { module: import.meta.url, export, params } instead of an object',
  );
}

/** Loads the scenario if it is given as a reference. */
export async function scenarioOf(scenario: Scenario | ScenarioReference): Promise<Scenario> {
  return 'module' in scenario ? loadScenario(scenario) : scenario;
}
