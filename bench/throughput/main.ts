import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { flag, parseFlags } from '../flags.js';
import { median, medianRatio } from '../medians.js';
import { builtClone, THIS_BUILD } from '../release/built-clone.js';
import { LAST_RELEASE } from '../release/compare.js';
import { printRows } from '../tables.js';
import type { Figures, Load } from './measure.js';

const HELP = `Compares the throughput of an embedded scheduler with that of another build. It has 100 slots, and each of
200 callers submits a run and waits for its result. The builds take turns, each time in a new process.

Loads:
  plain     a handler that returns its input
  keyed     the same, with a dedupe key
  workflow  a workflow of three steps in a row
  durable   a durable function of three steps in a row

A ratio is the median of the rounds' ratios, and above 1 this build is faster. On a busy machine only the CPU time of the
main thread means something.`;

const TIME_MAX_MS = 600_000;

const { loads, against, rounds } = parseFlags(HELP, {
  loads: flag.someOf<Load>('the loads', ['plain', 'keyed', 'workflow', 'durable']),
  against: flag.text(`a commit or a built clone, instead of ${LAST_RELEASE}`),
  rounds: flag.number('rounds per load and build', 5, 1, 99),
});
const otherBuild = builtClone(against ?? LAST_RELEASE, console.error);

function measure(build: string, load: Load): Figures {
  const child = [fileURLToPath(new URL('measure.js', import.meta.url)), build, load];
  return JSON.parse(execFileSync(process.execPath, child, { encoding: 'utf8', timeout: TIME_MAX_MS })) as Figures;
}

const results = loads.map((load) => {
  const own: Figures[] = [];
  const other: Figures[] = [];
  for (let round = 1; round <= rounds; round++) {
    console.error(`${load}, round ${round}`);
    const turns = [() => own.push(measure(THIS_BUILD, load)), () => other.push(measure(otherBuild, load))];
    for (const turn of round % 2 === 0 ? turns : turns.toReversed()) turn();
  }
  const both = (name: keyof Figures): [number[], number[]] => [
    own.map((figures) => figures[name]),
    other.map((figures) => figures[name]),
  ];
  return { load, perSecond: both('perSecond'), cpuUs: both('mainThreadCpuUs') };
});

const whole = (values: readonly number[]): string => median(values)?.toFixed(0) ?? '';
printRows(results, {
  load: ({ load }) => load,
  'runs/s': ({ perSecond: [own] }) => whole(own),
  'other runs/s': ({ perSecond: [, other] }) => whole(other),
  ratio: ({ perSecond: [own, other] }) => medianRatio(own, other)?.toFixed(2) ?? '',
  'CPU µs': ({ cpuUs: [own] }) => whole(own),
  'other CPU µs': ({ cpuUs: [, other] }) => whole(other),
  'ratio by CPU': ({ cpuUs: [own, other] }) => medianRatio(other, own)?.toFixed(2) ?? '',
});
