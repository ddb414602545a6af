import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { flag, parseFlags } from '../flags.js';
import {
  CONFIGURATIONS,
  countFalsePositives,
  measureDetectionTimes,
  type DetectionTimes,
  type FalsePositives,
  type StressCell,
} from './lifeguard.js';
import { measureDowntimes, type Downtimes } from './raft-elections.js';
import { measureDetection, measureLoad, measureProbeGaps, type Detection, type Load, type ProbeGaps } from './swim.js';

/** The output of `npm run bench -- papers --json`, shown in docs/reference/papers.md. */
export interface PapersDocument {
  readonly version: 1;
  readonly swim: { readonly detection: Detection; readonly gaps: readonly ProbeGaps[]; readonly load: readonly Load[] };
  readonly lifeguard: {
    readonly members: number;
    readonly seeds: number;
    readonly cells: readonly (Omit<StressCell, 'members'> & {
      /** The results per configuration, one for each seed. */
      readonly found: Readonly<Record<string, readonly FalsePositives[]>>;
    })[];
    readonly detection: Readonly<Record<string, DetectionTimes>>;
  };
  readonly raft: readonly Downtimes[];
}

const LIFEGUARD_MEMBERS = 32;
const CELLS = [2, 4, 8].flatMap((stressed) =>
  [8192, 16_384, 32_768].map((blockedMs) => ({ stressed, blockedMs, runMs: 500 })),
);
/** Each combination of stress settings is measured once with each of these seeds. */
const SEEDS = [1, 2, 3, 4, 5] as const;
const RANGES = [
  [150, 150],
  [150, 151],
  [150, 155],
  [150, 175],
  [150, 200],
  [150, 300],
  [12, 24],
  [25, 50],
  [50, 100],
  [100, 200],
] as const;

const HELP = `Repeats the experiments of the Raft, SWIM and Lifeguard papers on Orrery's actors, in simulated time.`;
const { trials, json, sections } = parseFlags(
  HELP,
  {
    trials: flag.number('the trials of each experiment', 300, 20, 1e6),
    json: flag.text('write the results to this file, and keep those of the other sections'),
  },
  ['swim', 'lifeguard', 'raft'],
);
const before =
  json !== undefined && existsSync(json) ? (JSON.parse(readFileSync(json, 'utf8')) as PapersDocument) : undefined;
const log = (what: string): void => void process.stderr.write(`measuring: ${what}\n`);
const document = {
  ...before,
  version: 1,
  ...(sections.includes('swim') ? { swim: measureSwim() } : {}),
  ...(sections.includes('lifeguard') ? { lifeguard: measureLifeguard() } : {}),
  ...(sections.includes('raft') ? { raft: measureRaft() } : {}),
};
const text = `${JSON.stringify(document, null, 1)}\n`;
if (json === undefined) process.stdout.write(text);
else writeFileSync(json, text);

function measureRaft(): readonly Downtimes[] {
  return RANGES.map(([minMs, maxMs]) => {
    log(`Raft, figure 16: ${minMs} to ${maxMs} ms`);
    // If the timeout range is very narrow, elections take seconds. Such ranges get a tenth of the trials, as in the
    // paper.
    return measureDowntimes({ minMs, maxMs }, maxMs - minMs <= 1 ? Math.ceil(trials / 10) : trials);
  });
}

function measureSwim(): PapersDocument['swim'] {
  log(`SWIM: time to first detection, ${trials} trials`);
  const detection = measureDetection(32, trials);
  log('SWIM: probe order and message load');
  return {
    detection,
    gaps: [4, 8, 16].map((members) => measureProbeGaps(members, 2000)),
    load: [10, 100, 1000].map(measureLoad),
  };
}

function measureLifeguard(): PapersDocument['lifeguard'] {
  const members = LIFEGUARD_MEMBERS;
  const cells = CELLS.map((cell) => {
    log(`Lifeguard: ${cell.stressed} members blocked for ${cell.blockedMs} ms at a time`);
    const found = Object.entries(CONFIGURATIONS).map(
      ([name, options]) =>
        [name, SEEDS.map((seed) => countFalsePositives({ members, ...cell }, options, seed))] as const,
    );
    return { ...cell, found: Object.fromEntries(found) };
  });
  log('Lifeguard: time to detect a crash');
  const names = ['SWIM', 'Lifeguard', 'Lifeguard, alpha 4'] as const;
  const detection = measureDetectionTimes(100, names, Math.ceil(trials / 10));
  return { members, seeds: SEEDS.length, cells, detection };
}
