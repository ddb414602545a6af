import { validateOptionNames } from '../../runtime/parsing/did-you-mean.js';
import { applyOptions, describeFailures, validateAccept } from '../../sim/usage/findings.js';
import { seedsOfTest } from '../../sim/hunt/explore.js';
import { hunt } from '../../sim/hunt/hunt.js';
import type { SeedOutcome } from '../../sim/hunt/outcomes/seed-outcome.js';
import type { SeedRange } from '../../sim/hunt/seed-range.js';
import { loadScenario } from '../../sim/loading/load-scenario.js';
import { writeFailure } from '../../sim/saved-run/failure-artifact.js';
import { SEED_TIMEOUT_S } from '../../sim/hunt/seed-timeout.js';
import { madeByThis } from '../../sim/artifact/made-by.js';
import type { OpenedScenario } from '../../sim/loading/opened-scenario.js';
import { openUserScenario } from './open-user-scenario.js';
import { quoted, shortest } from '../../terminal/orrery-command.js';
import { pathOf } from './definitions.js';

export interface SimulateTasksOptions {
  /**
   * The seeds to run: a range, or a count N for seeds 1 to N. Defaults to 30 seeds, or 12 seeds per schedule if that is
   * more. The environment variable `ORRERY_SEEDS=A..B` overrides this option.
   */
  readonly seeds?: number | SeedRange;
  /** The folder for the file that reproduces a failed seed. Defaults to `orrery-out`. */
  readonly out?: string;
  /** The names of findings that do not fail the test. A failure's message shows its name. */
  readonly accept?: readonly string[];
}

/**
 * Simulates your tasks under faults, one seed at a time, in a worker thread.
 *
 * Rejects at the first failing seed. The error names the seed, the violations, and the commands that explain and replay
 * the failure. Also rejects if a task did not run in any seed, or if a check or a named fault did nothing.
 * @param file A definitions file, or a module that exports a `taskScenario` or a `handlerScenario`. Use
 * `FILE#EXPORT` if it exports several.
 */
export async function simulateTasks(file: string | URL, options: SimulateTasksOptions = {}): Promise<void> {
  const invalid = validateOptionNames(options, ['seeds', 'out', 'accept']) ?? validateAccept(options.accept);
  if (invalid !== undefined) throw new TypeError(`simulateTasks: ${invalid}`);
  const scenario = await openUserScenario(pathOf(file) + (typeof file === 'string' ? '' : file.hash));
  const { seeds = await seedsNeeded(scenario), out = 'orrery-out', accept = [] } = options;
  const seedOptions = seedsOfTest({ seeds }, process.env['ORRERY_SEEDS']);
  const failures: SeedOutcome[] = [];
  const [report] = await hunt({
    scenarios: [scenario],
    ...seedOptions,
    accept,
    placement: { kind: 'inline' },
    isGuarded: true,
    workers: 1,
    failuresWanted: 1,
    verify: 'tenth',
    limits: { timeoutMs: SEED_TIMEOUT_S * 1000 },
    onOutcome(_scenario, outcome) {
      if (outcome.run.verdict !== 'passed') failures.push(outcome);
    },
  });
  if (failures[0] !== undefined) throw new Error(saveFailure(scenario, failures[0], out));
  // Unlike a hunt, this requires every `sometimes` property however few seeds there are.
  const { reached = {}, findings = [] } = report ?? {};
  const missing = seedOptions.isPartial ? [] : Object.keys(reached).filter((name) => reached[name] === 0);
  const advice = "Run more seeds, or set fromMs to just before the schedule's ticks";
  const unreached = applyOptions(
    missing.map((name) => ({ name, isFailure: true, problem: `no seed reached ${name}. ${advice}` })),
    { accept: [...accept, ...((await loadScenario(scenario.reference)).accept ?? [])] },
  );
  const lines = describeFailures([...unreached, ...findings.filter(({ name }) => !missing.includes(name))]);
  if (lines.length > 0) throw new Error(`${scenario.name}: ${lines.join('\n  ')}`);
}

/** Returns the number of seeds needed to exercise every schedule. */
export async function seedsNeeded({ reference }: OpenedScenario): Promise<number> {
  return (await loadScenario(reference)).sometimesAfterSeeds ?? 100;
}

/** Writes the file that reproduces the failure, and returns the error message. */
function saveFailure(scenario: OpenedScenario, { run, details }: SeedOutcome, out: string): string {
  const artifact = details && writeFailure(out, scenario, { placement: 'inline' }, madeByThis(), run, details);
  return [
    `${scenario.name}: seed ${run.seed} failed`,
    ...(run.nondeterminism === undefined ? [] : [run.nondeterminism]),
    ...run.violations.map(({ property, message }) => `${property}: ${message}`),
    ...(artifact === undefined
      ? []
      : ['explain', 'replay'].map((verb) => `npx orrery ${verb} ${quoted(shortest(artifact))}`)),
  ].join('\n  ');
}
