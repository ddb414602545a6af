import { join } from 'node:path';
import { z } from 'zod';
import type { PlantedBug } from './corpus.js';
import { readJson, runCli, type MutantOutcome } from './mutant-hunt.js';

const minimiseDocument = z.object({
  artifact: z.string(),
  ending: z.string(),
  runs: z.number(),
  wallMs: z.number(),
  original: z.object({ faults: z.number() }),
  small: z.object({ faults: z.number(), requests: z.number(), nodes: z.number() }),
});
const replayDocument = z.object({ comparison: z.string() });

/** An injected bug caused a failing run, which was then minimised. This describes the size of the result. */
export interface MinimisedMutant {
  readonly faultsFound: number;
  readonly faults: number;
  readonly requests: number;
  readonly nodes: number;
  readonly runs: number;
  readonly wallMs: number;
  /** True if replaying the minimised run violates the same property at the same step, with the same fingerprint. */
  readonly isReplayed: boolean;
}

/**
 * Minimising must meet two targets. It may take at most `LIMIT_S` seconds. The result may have at most `FAULTS_FACTOR`
 * times the smallest known number of faults for that bug.
 */
const LIMIT_S = 60;
const FAULTS_FACTOR = 2;

/**
 * Minimises the failure caused by an injected bug. Uses the build that contains the bug. Returns undefined if
 * minimising fails.
 */
export async function minimiseMutant(
  cli: string,
  { bug, seed }: MutantOutcome,
  outDirectory: string,
): Promise<MinimisedMutant | undefined> {
  if (seed === undefined) return undefined;
  const found = join(outDirectory, `${bug.scenario}-${seed}.json`);
  const args = ['minimise', found, '--property', bug.expects, '--budget-s', String(LIMIT_S), '--json', '-'];
  const document = minimiseDocument.safeParse(await runForDocument(cli, args)).data;
  if (document === undefined) return undefined;
  const { artifact, original, small, runs, wallMs } = document;
  const replayed = replayDocument.safeParse(await runForDocument(cli, ['replay', artifact, '--json', '-'])).data;
  const isReplayed = replayed?.comparison === 'reproduces';
  return { faultsFound: original.faults, ...small, runs, wallMs, isReplayed };
}

/** True if the minimised run reproduces the failure and has few enough faults. */
export function isSmallEnough({ leastFaults }: PlantedBug, minimised: MinimisedMutant | undefined): boolean {
  if (minimised === undefined || !minimised.isReplayed) return false;
  return leastFaults === undefined || minimised.faults <= FAULTS_FACTOR * leastFaults;
}

async function runForDocument(cli: string, args: readonly string[]): Promise<unknown> {
  const { stdout } = await runCli(cli, args, 5 * LIMIT_S * 1000);
  return readJson(stdout);
}
