import { median, type Sample } from '../../../web/report/comparison.js';
import { formatDuration, formatNumber } from '../../../terminal/output.js';
import { required } from '../../required.js';

/** The simulated and real values of one measurement. Each experiment contributes at most one value. */
export interface Pair {
  readonly figure: Figure;
  readonly simulated: readonly number[];
  readonly real: readonly number[];
}

type Figure = Exclude<keyof Sample, 'seed' | 'faults' | 'timeline'>;

const NAMES: ReadonlyMap<Figure, string> = new Map([
  ['outageMs', 'time without service'],
  ['standstillMs', 'the same for submitted tasks only'],
  ['takeOverMs', 'time until a new leader'],
  ['splitBrainMs', 'time with two leaders'],
  ['tasksAccepted', 'tasks accepted'],
  ['tasksLost', 'tasks lost'],
  ['executedTwice', 'tasks run twice'],
  ['effectsTwice', 'effects applied twice'],
  ['effectsRefused', 'repeats fenced'],
]);
/** Medians that differ by more than this factor are also compared with the range of the simulated values. */
const CLOSE_FACTOR = 2;

export function pairsOf(simulated: readonly Sample[], real: readonly Sample[]): readonly Pair[] {
  return [...NAMES.keys()].map((figure) => ({
    figure,
    simulated: simulated.flatMap((run) => run[figure] ?? []),
    real: real.flatMap((run) => run[figure] ?? []),
  }));
}

/** Returns a table row: the label, the simulated and real median and range, and the ratio between the medians. */
export function rowOf(pair: Pair): readonly string[] {
  const format = pair.figure.endsWith('Ms') ? formatDuration : formatNumber;
  const cell = (values: readonly number[]): string => {
    const middle = median(values);
    if (middle === undefined) return 'never occurred';
    const [least, most] = [format(Math.min(...values)), format(Math.max(...values))];
    return least === most ? least : `${format(middle)} (${least} to ${most})`;
  };
  return [required(NAMES.get(pair.figure), pair.figure), cell(pair.simulated), cell(pair.real), distanceOf(pair)];
}

/** Describes how far apart the two medians are, as in `x 1.3`. The factor is the larger divided by the smaller. */
function distanceOf({ simulated, real }: Pair): string {
  const expected = median(simulated);
  const found = median(real);
  if (expected === undefined || found === undefined) return '-';
  if (expected === found) return 'equal';
  const factor = Math.max(expected / found, found / expected);
  const apart = Number.isFinite(factor) ? `x ${factor.toFixed(1)}` : 'one is 0';
  if (factor <= CLOSE_FACTOR) return apart;
  const isInRange = Math.min(...simulated) <= found && found <= Math.max(...simulated);
  return `${apart}, ${isInRange ? 'but within the simulated range' : 'outside the simulated range'}`;
}
