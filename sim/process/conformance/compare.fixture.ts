// Runs the same program on real Node and in the simulator, so that a test can compare what the two runs print.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import type { Scenario } from '../../scenario.js';
import { processScenario, simulate, writeProject } from '../simulate.fixture.js';

export interface Outcome {
  readonly lines: readonly string[];
  /** The exit code, or the name of the signal that ended the process. */
  readonly exit: number | string | undefined;
}

/** A project whose first file is the main module. A string stands for `{ 'main.mjs': … }`. */
export type Program = string | Readonly<Record<string, string>>;

/** The program must not depend on timing. On real Node it may use only loopback and its working directory. */
export async function runBothWays(
  program: Program,
  seed = 1,
  fields: Partial<Scenario> = {},
): Promise<{ real: Outcome; simulated: Outcome }> {
  const files = typeof program === 'string' ? { 'main.mjs': program } : program;
  const folder = writeProject(files);
  const main = Object.keys(files)[0]!;
  // The simulation goes first, because the real run may change the folder.
  const { lines, observations, result, violation } = await simulate(
    { ...processScenario(folder, { n1: main }), ...fields },
    { seed },
  );
  const exited = observations.find(({ type }) => type === 'process-exited');
  const isRefused = violation !== undefined && result.violations[0]!.property !== 'process-failed';
  const exit = isRefused ? violation : ((exited?.['signal'] ?? exited?.['code']) as Outcome['exit']);
  return { simulated: { lines, exit }, real: await runOnNode(folder, main) };
}

function runOnNode(folder: string, main: string): Promise<Outcome> {
  return new Promise((resolve) => {
    execFile(
      process.execPath,
      [join(folder, main)],
      { cwd: folder, env: {}, timeout: 120_000, maxBuffer: 64 * 1024 * 1024 },
      (error, stdout) => resolve({ lines: stdout.split('\n').slice(0, -1), exit: error?.signal ?? error?.code ?? 0 }),
    );
  });
}
