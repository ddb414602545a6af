/**
 * Runs a scenario over many seeds as a vitest test. See `simulate`.
 * @module orrery/vitest
 */
import { createRequire } from 'node:module';
import { relative, resolve } from 'node:path';
import { test } from 'vitest';
import { explore, PlacedRun, scenarioOf, type ExploreOptions, type GuardedResult } from '../sim/hunt/index.js';
import {
  InvalidPlan,
  InvalidRun,
  type RunResult,
  type RunSpec,
  type Scenario,
  type ScenarioReference,
} from '../sim/index.js';
import type { Cause } from '../sim/races/access/cause.js';
import { explainRun, raceRemark, storyRows } from '../sim/explanation/index.js';
import { describeFaultsLeft, Minimiser, runSearch } from '../sim/minimise/index.js';
import type { FailedTest } from '../sim/hunt/test-artifact.js';
import { EXPLORE_OPTIONS, seedsOfTest } from '../sim/hunt/explore.js';
import { ServersTest } from '../sim/hunt/servers-test.js';
import type { OperationsDefinition } from '../sim/races/operations/definition.js';
import { diffLines } from '../sim/process/inline-client/assertion-diff.js';
import {
  validateServersOptions,
  type ServersDefinition,
  type TestPlace,
  type TimedRequest,
} from '../sim/process/inline-client/servers-scenario.js';
import { describePlace } from '../sim/properties/violation-place.js';
import { describeCoverage } from '../sim/usage/coverage.js';
import { describeFailures, describeWarnings, validateAccept } from '../sim/usage/findings.js';
import { fromEventLoop } from '../sim/process/microtasks.js';
import { validateOptionNames } from '../runtime/parsing/did-you-mean.js';
import { quoted, withVariable } from '../terminal/orrery-command.js';
import { describeArtifact, rerunLines } from './test-report.js';

export type { ServerOptions, ServersDefinition, TimedRequest } from '../sim/process/inline-client/servers-scenario.js';

export interface SimulateOptions extends ExploreOptions {
  /** The maximum number of runs spent on minimising a failure. Default: 500. Set it to 0 to skip minimisation. */
  readonly shrinkRuns?: number;
  /** The timeout of the whole test, in ms. Default: 600,000, which leaves room for slow or busy machines. */
  readonly timeoutMs?: number;
  /** The directory where a failing run's artifact is saved. Default: `orrery-out`. */
  readonly out?: string;
}

const OUT = 'orrery-out';
const SHRINK_RUNS = 500;
const TIMEOUT_MS = 600_000;
/** Set this environment variable to a range `A..B` to override the seeds of every test. */
const SEEDS_VARIABLE = 'ORRERY_SEEDS';

/**
 * Declares a vitest test that runs a scenario over many seeds. If a seed fails, the run is minimised: faults and
 * requests are removed as long as the same property still fails. The minimised run is saved as an artifact. The error
 * shows that run and the commands that open it. The test also fails if a check or a named fault did nothing in any seed.
 */
export function simulate(name: string, scenario: Scenario | ScenarioReference, options: SimulateOptions = {}): void {
  declareTest(name, options, (place) => runTest(place, scenario, options, process.env[SEEDS_VARIABLE]));
}

const SIMULATE_OPTIONS = [...EXPLORE_OPTIONS, 'shrinkRuns', 'timeoutMs', 'out'];

/**
 * Finds races in unmodified Node.js servers without assertions. Each pair of `operations` runs concurrently, and must give
 * the data, responses and outside calls of one of its serial orders.
 */
export function simulateServers<State = undefined>(
  name: string,
  definition: OperationsDefinition<State> & Pick<SimulateOptions, 'timeoutMs' | 'out'>,
): void;
/**
 * Like `simulate`, for unmodified Node.js servers and a client that is written in the test. The client runs as a simulated
 * process, which loads the test file again without running its tests or hooks.
 * @example
 * ```ts
 * simulateServers('answers', {
 *   servers: { api: { module: './server.js', replicas: 2 } },
 *   client: async () => expect((await fetch('http://api:3000')).status).toBe(200),
 * });
 * ```
 */
export function simulateServers<Request extends TimedRequest>(
  name: string,
  definition: ServersDefinition<Request> &
    Pick<SimulateOptions, 'seeds' | 'plan' | 'shrinkRuns' | 'timeoutMs' | 'out' | 'failOnWarnings'>,
): void;
export function simulateServers(
  name: string,
  given: (ServersDefinition | OperationsDefinition) & SimulateOptions,
): void {
  const { operations, setup } = given as OperationsDefinition;
  if ((operations ?? setup) !== undefined)
    return declareTest(name, given, (place) => runOperations(place, given as OperationsDefinition, given));
  const definition = given as ServersDefinition & SimulateOptions;
  validateServersOptions(definition);
  declareTest(name, definition, (place) => {
    const test = new ServersTest(place, definition);
    return runTest(place, test.scenario, definition, process.env[SEEDS_VARIABLE], test);
  });
}

async function runOperations(
  place: TestPlace,
  definition: OperationsDefinition,
  options: SimulateOptions,
): Promise<void> {
  const { testOperations } = await import('../sim/hunt/operations-test.js');
  const { hasPassed, report, result } = await testOperations(
    place,
    definition,
    options.timeoutMs ?? TIMEOUT_MS,
    (failed) => describeArtifact(failed, options.out ?? OUT),
  );
  const test = `./${relative(process.cwd(), place.file)}#${place.test}`;
  if (!hasPassed) throw new SimulationFailure([report, ...rerunLines(result, test)].join('\n'));
  console.log(report);
}

/**
 * Registers the vitest test. `run` gets the test's place: its file, its name, and its index among tests of that name.
 */
function declareTest(name: string, options: SimulateOptions, run: (place: TestPlace) => Promise<void>): void {
  requireSupportedVitest();
  test(name, { timeout: options.timeoutMs ?? TIMEOUT_MS }, async ({ task }) => {
    const namesakes = testsIn(task.file).filter((other) => other.name === name);
    const index = namesakes.findIndex(({ id }) => id === task.id);
    await run({ test: name, file: task.file.filepath, index });
  });
}

const OLDEST_VITEST = 3;

/** Checks the vitest version at run time. package.json accepts any version, so that npm can always install Orrery. */
function requireSupportedVitest(): void {
  const { version } = createRequire(import.meta.url)('vitest/package.json') as { readonly version: string };
  if (Number.parseInt(version) >= OLDEST_VITEST) return;
  throw new Error(
    `orrery/vitest needs vitest ${OLDEST_VITEST} or later, but version ${version} is installed. Run: npm install --save-dev vitest`,
  );
}

/** The fields of a vitest task (a suite or a test) that this module uses. */
interface TaskTree {
  readonly id: string;
  readonly name: string;
  readonly tasks?: readonly TaskTree[];
}

function testsIn(task: TaskTree): readonly TaskTree[] {
  return task.tasks?.flatMap(testsIn) ?? [task];
}

/**
 * The body of the test that `simulate` declares. Rejects with `SimulationFailure` if the test fails.
 * @param onlySeeds A seed range `A..B` that overrides the seeds in `options`.
 */
export async function simulateSeeds(
  name: string,
  testFile: string,
  scenario: Scenario | ScenarioReference,
  options: SimulateOptions,
  onlySeeds: string | undefined,
): Promise<void> {
  await runTest({ test: name, file: resolve(testFile), index: 0 }, scenario, options, onlySeeds);
}

/**
 * Runs the seeds. If one fails, it minimises that run, looks for the cause, saves an artifact and throws the report.
 * Otherwise it prints the hunt's warnings, and throws if a finding fails the test, such as a check that did nothing.
 * @param servers Set for `simulateServers`, which has validated its own options and runs the seeds itself.
 */
async function runTest(
  place: TestPlace,
  given: Scenario | ScenarioReference,
  options: SimulateOptions,
  onlySeeds: string | undefined,
  servers?: ServersTest,
): Promise<void> {
  const { shrinkRuns: _shrinkRuns, timeoutMs: _timeoutMs, out: _out, ...ofHunt } = options;
  const invalid = servers
    ? undefined
    : (validateOptionNames(options, SIMULATE_OPTIONS) ?? validateAccept(options.accept));
  if (invalid !== undefined) throw new TypeError(`simulate: ${invalid}`);
  const chosen = { ...ofHunt, ...seedsOfTest(options, onlySeeds) };
  const { failure, findings, races } = await (servers?.explore(chosen) ?? explore(given, chosen));
  const scenario = await scenarioOf(given);
  if (failure !== undefined) {
    const reference = 'module' in given ? given : undefined;
    const onRun = (runs: number): void =>
      servers?.showProgress(`seed ${failure.result.seed} failed; minimising, run ${runs}`);
    const shrunk = await fromEventLoop(() => shrink(scenario, reference, failure, options, onRun));
    const cause = await findCause(scenario, failure, shrunk, (run) =>
      servers?.showProgress(`seed ${failure.result.seed} failed; looking for the cause, run ${run}`),
    );
    const failed = { ...place, scenario, reference, failure, shrunk, cause, isGuarded: options.isGuarded ?? true };
    const commands = [...(await describeArtifact(failed, options.out ?? OUT)), `  rerun: ${rerunOf(failed)}`];
    const description = cause
      ? await describeCause(failed, cause)
      : await fromEventLoop(() => describeViolations(scenario, failure, shrunk));
    throw new SimulationFailure([...description, ...commands].join('\n'));
  }
  const withName = (lines: readonly string[]): string => lines.map((line) => `${scenario.name}: ${line}`).join('\n');
  if (races) console.log(withName(describeCoverage(races)));
  const [warnings, failures] = [describeWarnings(findings), describeFailures(findings)];
  if (warnings.length > 0) console.warn(withName(warnings.map((warning) => `warning: ${warning}`)));
  if (failures.length > 0) throw new SimulationFailure(withName(failures));
}

/**
 * Thrown when a seed fails. Also thrown when a check or a named fault did nothing in any seed. The message has all the
 * details.
 */
export class SimulationFailure extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'SimulationFailure';
    // The real stack trace only points into this file. The message already names the failing step.
    this.stack = `${this.name}: ${message}`;
  }
}

/**
 * Minimises a failure. Returns undefined if minimisation is disabled or not possible, or if the failure does not
 * reproduce.
 */
function shrink(
  scenario: Scenario,
  reference: ScenarioReference | undefined,
  { result, escapes }: GuardedResult,
  options: SimulateOptions,
  onRun: (runs: number) => void,
): Minimiser | undefined {
  const runsMax = options.shrinkRuns ?? SHRINK_RUNS;
  const [violation] = result.violations;
  if (runsMax === 0 || violation === undefined || escapes.length > 0) return undefined;
  // A `run-ends` violation means that the run hung. Minimisation runs in the test's own thread and cannot be
  // interrupted, so it would hang the test.
  if (violation.property === 'run-ends') return undefined;
  const { seed, setup, plan } = result;
  const original = { seed, setup, plan, ...(reference && { params: reference.params }) };
  const minimiser = new Minimiser(scenario, original, violation, { runsMax });
  // The choice of threads does not affect the result. Running all nodes in this thread is fastest.
  const placed = PlacedRun.inline(scenario, options.isGuarded ?? true);
  const isFailing = runSearch(minimiser, ({ runCase, keepTrace }) => {
    onRun(minimiser.runs);
    return runCandidate(placed, runCase, keepTrace);
  });
  return isFailing ? minimiser : undefined;
}

/** Returns undefined if the scenario rejects the smaller setup or plan. */
function runCandidate(placed: PlacedRun, runCase: RunSpec, keepTrace: boolean): RunResult | undefined {
  try {
    return placed.runHere(runCase, { keepTrace }).result;
  } catch (error) {
    if (error instanceof InvalidRun || error instanceof InvalidPlan) return undefined;
    throw error;
  }
}

/**
 * Returns a title line, the `escapes` (nondeterministic calls that the guard caught), the violations, and then the
 * minimised run if there is one.
 */
function describeViolations(
  scenario: Scenario,
  { result, escapes }: GuardedResult,
  shrunk: Minimiser | undefined,
): readonly string[] {
  const lines = [`${scenario.name}: seed ${result.seed} failed`, ...escapes.slice(0, 3).map((escape) => `  ${escape}`)];
  for (const violation of result.violations.slice(0, 3)) {
    lines.push(`  ${violation.property} ${describePlace(violation)}, ${violation.atMs} ms: ${violation.message}`);
  }
  lines.push(...diffLines(result).map((line) => `    ${line}`));
  if (shrunk !== undefined) lines.push(...describeStory(scenario, shrunk), ...describeShrunk(result, shrunk));
  return lines;
}

/** Looks for the race that caused the failure. Returns undefined for a run that hung or was not deterministic. */
async function findCause(
  scenario: Scenario,
  { result, escapes }: GuardedResult,
  shrunk: Minimiser | undefined,
  onRun: (run: number) => void,
): Promise<Cause | undefined> {
  const { seed, setup, plan, violations } = result;
  const target = shrunk?.violation ?? violations[0];
  if (target === undefined || target.property === 'run-ends' || escapes.length > 0) return undefined;
  const { causeOfFailure } = await import('../sim/races/cause-of-failure.js');
  return causeOfFailure(scenario, shrunk?.best ?? { seed, setup, plan }, target, { onRun });
}

/**
 * Describes a failure with its proven cause. It quotes the assertion of the minimised run, so that the values match the
 * statements below it.
 */
async function describeCause({ scenario, failure, shrunk }: FailedTest, cause: Cause): Promise<readonly string[]> {
  const { causeLines } = await import('../sim/explanation/format/cause-text.js');
  const result = { ...(shrunk?.bestResult ?? failure.result), seed: failure.result.seed };
  const [title, , ...rest] = describeViolations(scenario, { ...failure, result }, undefined);
  // This report shows no steps, and the message of a failed process already says what failed.
  const { property, message } = result.violations[0]!;
  const assertion = property === 'process-failed' ? message : `${property}: ${message}`;
  return [`${title}: ${assertion}`, ...rest, ...causeLines(cause).map((line) => `  ${line}`)];
}

const STORY_WIDTH = 160;

/** Lists the events that led to the violation in the smallest failing run. */
function describeStory(scenario: Scenario, { best, violation }: Minimiser): readonly string[] {
  const placed = PlacedRun.inline(scenario, false);
  const explained = explainRun(scenario, best, violation, (spec, options) => placed.runHere(spec, options).result);
  if (explained === undefined) return [];
  const rows = storyRows(explained.story, { width: STORY_WIDTH }).map(({ place, text }) => `${place}${text}`);
  const remark = raceRemark(explained.story);
  return ['  what led to it, in the minimised run:', ...rows, ...(remark === undefined ? [] : [`  ${remark}`])];
}

const SHOWN_MAX = 30;

function describeShrunk(found: RunResult, { best, violation, runs }: Minimiser): readonly string[] {
  const { plan, setup } = best;
  const faults = describeFaultsLeft(plan.faults.length, found.plan.faults.length);
  const { length } = found.setup.workload;
  const requests = length === 0 ? '' : ` and ${setup.workload.length} of ${length} requests`;
  const seed = best.seed === found.seed ? '' : `, using seed ${best.seed}`;
  const nodes = `${setup.nodes.length} of ${found.setup.nodes.length} nodes`;
  const listed = (title: string, entries: readonly unknown[]): readonly string[] => [
    ...(entries.length > 0 ? [`    ${title}:`] : []),
    ...entries.slice(0, SHOWN_MAX).map((entry) => `      ${JSON.stringify(entry)}`),
    ...(entries.length > SHOWN_MAX ? [`      and ${entries.length - SHOWN_MAX} more`] : []),
  ];
  return [
    `  still fails with ${faults}${requests} on ${nodes} (found in ${runs} ${runs === 1 ? 'run' : 'runs'}${seed}):`,
    `    ${violation.property} ${describePlace(violation)}: ${violation.message}`,
    ...listed('faults', plan.faults),
    ...listed('requests', setup.workload),
  ];
}

/** The command that runs only this test, with only the failed seed. */
function rerunOf({ test: name, file, failure: { result } }: FailedTest): string {
  // vitest reads the name as a regular expression.
  const pattern = name.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
  const testFile = quoted(relative(process.cwd(), file));
  return withVariable(
    SEEDS_VARIABLE,
    `${result.seed}..${result.seed}`,
    `npx vitest run ${testFile} -t ${quoted(pattern)}`,
  );
}
