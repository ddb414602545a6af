import { z } from 'zod';
import { EXIT } from '../../terminal/exit-code.js';
import { readJson, runCli, type MutantOutcome } from './mutant-hunt.js';

const TIMEOUT_MS = 300_000;
/** Seeds take longer without the bug, because none of them fails early. */
const CLEAN_HUNT_FACTOR = 4;

/** The checks that are made after a bug has been found. */
export interface Verification {
  /** True if replaying the seed on the build with the bug fails at the same step, with the same fingerprint. */
  readonly isReplayed: boolean;
  /** True if the unmodified build passes the seeds that were tried. */
  readonly isCleanPassing: boolean;
}

const replayDocument = z.object({
  fingerprint: z.string(),
  violations: z.array(z.object({ property: z.string(), step: z.string() })),
});

/** Replays a found bug, and runs the seeds that led to it without the bug: the remembered seed, or else all from 1. */
export async function verifyMutant(
  outcome: MutantOutcome,
  plantedCli: string,
  cleanSeeds: CleanSeeds,
): Promise<Verification> {
  const { found, bug, seed } = outcome;
  if (!found || seed === undefined) return { isReplayed: false, isCleanPassing: false };
  return {
    isReplayed: await isReplayed(outcome, plantedCli),
    isCleanPassing: await cleanSeeds.pass(bug.scenario, seed === bug.foundAt ? seed : 1, seed, outcome.wallMs),
  };
}

/**
 * Remembers which seeds pass on the unmodified build. Many bugs share a scenario, and this cache avoids running the
 * same seed for each of them.
 */
export class CleanSeeds {
  readonly #passed = new Set<string>();

  constructor(
    private readonly cli: string,
    private readonly outDirectory: string,
  ) {}

  /** Whether every seed from the first to the last passes. They took `huntedMs` with the bug. */
  async pass(scenario: string, firstSeed: number, lastSeed: number, huntedMs: number): Promise<boolean> {
    let from = firstSeed;
    while (this.#passed.has(`${scenario} ${from}`)) from++;
    if (from > lastSeed) return true;
    const seeds = `${from}..${lastSeed}`;
    const args = ['hunt', scenario, '--seeds', seeds, '--workers', '1', '--out', this.outDirectory];
    const { code } = await runCli(this.cli, args, TIMEOUT_MS + CLEAN_HUNT_FACTOR * huntedMs);
    // A few seeds may never reach a `sometimes` property, which is no failure here.
    const isPassing = code === EXIT.fine || code === EXIT.vacuous;
    for (let seed = from; isPassing && seed <= lastSeed; seed++) this.#passed.add(`${scenario} ${seed}`);
    return isPassing;
  }
}

async function isReplayed({ bug, seed, step, fingerprint }: MutantOutcome, plantedCli: string): Promise<boolean> {
  const { stdout } = await runCli(
    plantedCli,
    ['replay', bug.scenario, '--seed', String(seed), '--json', '-'],
    TIMEOUT_MS,
  );
  const run = replayDocument.safeParse(readJson(stdout)).data;
  if (run === undefined || run.fingerprint !== fingerprint) return false;
  return run.violations.some((violation) => violation.property === bug.expects && violation.step === step);
}
