import { spawn } from 'node:child_process';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';

export interface ScoutedSeed {
  readonly seed: number;
  readonly steps: number;
  /** The properties that the seed violates. */
  readonly failed: readonly string[];
}

/** A seed that takes longer than this is passed to `orrery hunt`, which has a watchdog for runs that hang. */
const SILENCE_MS = 60_000;

/**
 * Runs each seed on the build of `cli`, and yields the properties that failed. One long-lived process runs each seed
 * once and writes no artifacts. This is several times faster than `orrery hunt` when most seeds fail in some way. Stops
 * early if a seed crashes the process or hangs.
 */
export async function* scout(cli: string, scenario: string, first: number, last: number): AsyncGenerator<ScoutedSeed> {
  const args = [join(dirname(cli), '../props/mutation/scout-process.js'), scenario, String(first), String(last)];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'ignore', 'pipe'] });
  const silence = setTimeout(() => child.kill('SIGKILL'), SILENCE_MS);
  try {
    for await (const line of createInterface({ input: child.stdio[3] as Readable })) {
      silence.refresh();
      yield JSON.parse(line) as ScoutedSeed;
    }
  } finally {
    clearTimeout(silence);
    child.kill('SIGKILL');
  }
}
