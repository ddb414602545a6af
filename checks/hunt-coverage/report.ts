import { readFileSync } from 'node:fs';
import type { FileBranches } from './branches.js';

/** The branch coverage of the simulations so far. `--merge` saves it to a file. */
export interface Measurement {
  /** The scenarios and seeds that were measured, such as `scheduler-raft 1..10`. */
  readonly hunts: readonly string[];
  /** Branches keyed by source file, such as `scheduler/api-actor/api.ts`. */
  readonly files: Readonly<Record<string, FileBranches>>;
}

export interface Tally {
  readonly covered: number;
  readonly branches: number;
  /** Rounded down to one decimal. */
  readonly percent: number;
}

export interface Report {
  readonly hunts: readonly string[];
  readonly total: Tally;
  readonly folders: Readonly<Record<string, Tally>>;
  readonly missed: readonly { readonly file: string; readonly line: number; readonly arm: string }[];
}

export function reportOf({ hunts, files }: Measurement): Report {
  const byFolder = new Map<string, FileBranches[]>();
  for (const [file, branches] of Object.entries(files)) {
    const folder = file.split('/').slice(0, -1).slice(0, 2).join('/');
    byFolder.set(folder, [...(byFolder.get(folder) ?? []), branches]);
  }
  return {
    hunts,
    total: tallyOf(Object.values(files)),
    folders: Object.fromEntries([...byFolder].map(([folder, inFolder]) => [folder, tallyOf(inFolder)])),
    missed: Object.entries(files).flatMap(([file, { branches }]) =>
      branches.filter(({ isCovered }) => !isCovered).map(({ line, arm }) => ({ file, line, arm })),
    ),
  };
}

function tallyOf(files: readonly FileBranches[]): Tally {
  const all = files.flatMap(({ branches }) => branches);
  const covered = all.filter(({ isCovered }) => isCovered).length;
  const percent = all.length === 0 ? 100 : Math.floor((1000 * covered) / all.length) / 10;
  return { covered, branches: all.length, percent };
}

export function formatTable({ folders, total }: Report): string {
  const row = ([name, { covered, branches, percent }]: readonly [string, Tally]): string =>
    `${name.padEnd(24)}${`${covered}/${branches}`.padStart(12)}${percent.toFixed(1).padStart(8)} %`;
  return [...Object.entries(folders), ['total', total] as const].map(row).join('\n');
}

export function formatMissed({ missed }: Report): string {
  const sourceLine = (file: string, line: number): string => readFileSync(file, 'utf8').split('\n')[line - 1] ?? '';
  return missed.map(({ file, line, arm }) => `${file}:${line} (${arm}) ${sourceLine(file, line).trim()}`).join('\n');
}
