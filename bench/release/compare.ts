import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { median, medianRatio } from '../medians.js';
import type { Figure } from '../simulation.js';
import { builtClone, MAIN, THIS_BUILD } from './built-clone.js';

export const LAST_RELEASE = '8316008f';

export interface ComparisonOptions {
  /** Commits, or paths of built clones. */
  readonly against: readonly string[];
  readonly rounds: number;
  /** The seeds of `hunt raft`. A scheduler seed takes longer, so `hunt scheduler-raft` gets a fifth as many. */
  readonly seeds: number;
}

const TIMEOUT_MS = 1_800_000;

/** Times the same hunts in this build and in others. The builds take turns, so they see similar conditions. */
export function compareWithReleases(
  { against, rounds, seeds }: ComparisonOptions,
  log: (what: string) => void,
): readonly Figure[] {
  const builds = [THIS_BUILD, ...against.map((name) => builtClone(name, log))];
  const hunts = [
    ['hunt', 'raft', '--seeds', `1..${seeds}`],
    ['hunt', 'scheduler-raft', '--seeds', `1..${Math.ceil(seeds / 5)}`],
  ];
  return hunts.flatMap((args) => {
    const command = args.join(' ');
    const seconds = builds.map((): number[] => []);
    for (let round = 1; round <= rounds; round++) {
      log(`${command}, round ${round}`);
      builds.forEach((build, index) => seconds[index]!.push(secondsOf(args, build)));
    }
    const [own = [], ...others] = seconds;
    return [
      { name: `${command}: this build`, value: median(own)!, unit: 's' },
      ...others.flatMap((other, index) => [
        { name: `${command}: ${against[index]}`, value: median(other)!, unit: 's' },
        { name: `${command}: this build / ${against[index]}`, value: medianRatio(own, other)!, unit: 'times' },
      ]),
    ];
  });
}

/** Throws if the command fails, because the time of a failed command means nothing. */
function secondsOf(args: readonly string[], build: string): number {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-release-'));
  const startedMs = performance.now();
  const options = { cwd: build, encoding: 'utf8', timeout: TIMEOUT_MS } as const;
  const { status, signal, stdout, stderr } = spawnSync(process.execPath, [MAIN, ...args, '--out', folder], options);
  const seconds = (performance.now() - startedMs) / 1000;
  rmSync(folder, { recursive: true, force: true });
  if (status === 0) return seconds;
  throw new Error(`orrery ${args.join(' ')} exited with ${status ?? signal} in ${build}:\n${stdout}${stderr}`);
}
