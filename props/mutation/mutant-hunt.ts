import { execFile } from 'node:child_process';
import { z } from 'zod';
import { orUndefined } from '../../runtime/assert.js';
import type { PlantedBug } from './corpus.js';
import { scout, type ScoutedSeed } from './scout.js';

/** The part of the output of `orrery hunt --json` that is needed here. */
const huntDocument = z.object({
  scenario: z.string(),
  runs: z.array(
    z.object({
      seed: z.number(),
      fingerprint: z.string(),
      steps: z.number(),
      verdict: z.string(),
      violations: z.array(
        z.object({ property: z.string(), step: z.string(), message: z.string(), propertyError: z.string().optional() }),
      ),
    }),
  ),
});
type HuntRun = z.infer<typeof huntDocument>['runs'][number];

export interface MutantBudget {
  readonly lastSeed: number;
  readonly wallMs: number;
}

export interface MutantOutcome {
  readonly bug: PlantedBug;
  readonly found: boolean;
  /** The seed at which the expected property failed. */
  readonly seed: number | undefined;
  readonly step: string | undefined;
  readonly fingerprint: string | undefined;
  readonly message: string | undefined;
  /** Other properties that failed during the search. */
  readonly alsoFailed: readonly string[];
  readonly seedsRun: number;
  readonly steps: number;
  readonly wallMs: number;
}

/**
 * Runs a CLI command in a child process. Callers use one process with one worker at a time, so timings are for one
 * core.
 */
export function runCli(
  cli: string,
  args: readonly string[],
  timeoutMs: number,
): Promise<{ code: number | 'killed'; stdout: string; stderr: string }> {
  return new Promise((resolve) => {
    const options = { timeout: Math.ceil(timeoutMs), maxBuffer: 1 << 28, encoding: 'utf8' as const };
    execFile(process.execPath, [cli, ...args], options, (error, stdout, stderr) => {
      if (error === null) return resolve({ code: 0, stdout, stderr });
      // A killed process may have printed partial JSON.
      const code = error.killed !== true && typeof error.code === 'number' ? error.code : 'killed';
      resolve({ code, stdout, stderr });
    });
  });
}

/** Parses what a command printed. Undefined if that is not JSON, for example because the command was killed. */
export function readJson(stdout: string): unknown {
  return orUndefined(() => JSON.parse(stdout));
}

/** The time that a child process gets in addition to the search budget, for starting up and for writing its results. */
const GRACE_MS = 60_000;

/**
 * Searches for an injected bug until the expected property fails or the time budget runs out. Tries the seed that last
 * found the bug, then all seeds from 1. A fast pass (`scout`) finds a candidate seed, and `orrery hunt` confirms that
 * seed.
 */
export async function huntMutant(
  cli: string,
  bug: PlantedBug,
  budget: MutantBudget,
  outDirectory: string,
): Promise<MutantOutcome> {
  const startedMs = performance.now();
  const alsoFailed = new Set<string>();
  let seedsRun = 0;
  let steps = 0;
  const outcome = (hit?: HuntRun): MutantOutcome => {
    const violation = hit?.violations.find((one) => isExpected(bug, one));
    return {
      bug,
      found: hit !== undefined,
      seed: hit?.seed,
      step: violation?.step,
      fingerprint: hit?.fingerprint,
      message: violation?.message,
      alsoFailed: [...alsoFailed].sort(),
      seedsRun,
      steps,
      wallMs: performance.now() - startedMs,
    };
  };
  const leftMs = (): number => budget.wallMs - (performance.now() - startedMs);
  const count = (run: Omit<ScoutedSeed, 'seed'>): void => {
    seedsRun++;
    steps += run.steps;
    for (const property of run.failed) alsoFailed.add(property);
  };
  const hitAt = async (seed: number): Promise<HuntRun | undefined> => {
    const run = await huntSeed(cli, bug.scenario, seed, leftMs(), outDirectory);
    if (run === undefined) return undefined;
    const isHit = run.violations.some((violation) => isExpected(bug, violation));
    count({ steps: run.steps, failed: isHit ? [] : run.violations.map(({ property }) => property) });
    return isHit ? run : undefined;
  };
  const firstTried = bug.foundAt ?? 1;
  let hit = await hitAt(firstTried);
  let next = firstTried === 1 ? 2 : 1;
  const hasBudget = (): boolean => next <= budget.lastSeed && leftMs() > 0;
  while (hit === undefined && hasBudget()) {
    // The scout advances `next` to a seed that fails as expected, crashes or hangs.
    for await (const run of scout(cli, bug.scenario, next, budget.lastSeed)) {
      if (run.failed.includes(bug.expects)) break;
      count(run);
      next++;
      if (!hasBudget()) return outcome();
    }
    // If the hunt does not confirm that seed, a new scout starts after it.
    hit = await hitAt(next);
    next++;
  }
  return outcome(hit);
}

/**
 * Whether the expected property detected the injected bug. An exception in the property's own code does not count as a
 * detection.
 */
function isExpected({ expects }: PlantedBug, violation: HuntRun['violations'][number]): boolean {
  return violation.property === expects && violation.propertyError === undefined;
}

async function huntSeed(
  cli: string,
  scenario: string,
  seed: number,
  budgetMs: number,
  outDirectory: string,
): Promise<HuntRun | undefined> {
  const output = ['--json', '-', '--out', outDirectory];
  const args = ['hunt', scenario, '--seeds', `${seed}..${seed}`, '--workers', '1', ...output];
  const { stdout, stderr, code } = await runCli(cli, args, Math.max(0, budgetMs) + GRACE_MS);
  if (code === 'killed') return undefined;
  try {
    return huntDocument.parse(JSON.parse(stdout)).runs[0];
  } catch (error) {
    throw new Error(
      `the hunt of ${scenario} printed no valid JSON (exit code ${code}): ${(error as Error).message}\n${stderr.slice(-2000)}`,
    );
  }
}
