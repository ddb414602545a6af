// The words and figures of a comparison, for both the terminal and the HTML report.
import {
  median,
  total,
  type Comparison,
  type CoordinatorFigures,
  type CoordinatorSamples,
  type Counts,
  type PlacementCheck,
  type Sample,
  type SituationResult,
} from '../comparison.js';
import { COORDINATORS, SITUATIONS } from './descriptions.js';
import { outageAt, RANKED_FROM_RUNS, rankingOf } from './ranking.js';

/** The part of a comparison that is known before any run is repeated. */
export type Results = Pick<Comparison, 'figures' | 'situations'>;

const LIST = new Intl.ListFormat('en-GB');
const HARM = Object.freeze(['tasksLost', 'executedTwice', 'effectsTwice'] as const);
const NOT_APPLICABLE = '-';

export function seconds(durationMs: number): string {
  return `${(durationMs / 1000).toFixed(1)} s`;
}

function counted(count: number, noun: string): string {
  return `${count.toLocaleString('en-GB')} ${noun}${count === 1 ? '' : 's'}`;
}

/** Formats the median and the range, such as `1.7 s (1.6-1.8)`. */
export function durationCell(valuesMs: readonly number[]): string {
  if (valuesMs.length === 0) return NOT_APPLICABLE;
  if (valuesMs.every((valueMs) => valueMs === 0)) return 'none';
  const [least, most] = [Math.min(...valuesMs), Math.max(...valuesMs)].map((valueMs) => (valueMs / 1000).toFixed(1));
  return seconds(median(valuesMs) ?? 0) + (least === most ? '' : ` (${least}-${most})`);
}

/** The run with the longest outage. Of runs that show the same length, it is the one that stopped submitted tasks longest. */
export function slowestOf(samples: readonly Sample[]): Sample | undefined {
  const longest = seconds(Math.max(...samples.map(({ outageMs }) => outageMs)));
  const slowest = samples.filter(({ outageMs }) => seconds(outageMs) === longest);
  return slowest.sort((a, b) => b.standstillMs - a.standstillMs)[0];
}

export function outageCell(one: CoordinatorSamples): string {
  return `${durationCell(one.samples.map(({ outageMs }) => outageMs))}${isStarred(one) ? ' *' : ''}`;
}

/** Whether at least three in four outages stopped only schedules. */
function isStarred({ samples }: CoordinatorSamples): boolean {
  const outages = samples.filter(({ outageMs }) => outageMs > 0);
  const ofSchedules = outages.filter(({ standstillMs }) => standstillMs === 0);
  return outages.length > 0 && ofSchedules.length >= 0.75 * outages.length;
}

/** Whether any situation has enough runs and coordinators for a ranking. */
export function isRanked({ situations }: Results): boolean {
  return situations.some((result) => rankingOf(result).length > 0);
}

export function rankingCell(result: SituationResult): string {
  if (result.situation === 'random') return 'not ranked';
  const groups = rankingOf(result);
  if (groups.length === 1) return 'no clear difference';
  const names = byMedian(result).map(({ coordinator }) => coordinator);
  return groups.map((group) => names.filter((name) => group.includes(name)).join(' = ')).join(' < ');
}

function byMedian({ coordinators }: SituationResult): readonly CoordinatorSamples[] {
  return coordinators.filter(({ samples }) => samples.length > 0).sort((a, b) => outageAt(a, 50) - outageAt(b, 50));
}

export function harmCell(samples: readonly Counts[]): string {
  return samples.length === 0 ? NOT_APPLICABLE : HARM.map((field) => total(samples, field)).join(' / ');
}

export function hasHarm(samples: readonly Counts[]): boolean {
  return HARM.some((field) => total(samples, field) > 0);
}

/** The counts over all situations, which follow the table of harm. */
export function totalRows({ figures, situations }: Results): readonly (readonly string[])[] {
  // A coordinator with a store has one more situation, so its totals would suggest another workload.
  const mean = (field: keyof Counts) => (one: CoordinatorFigures) => {
    const own = situations.flatMap(({ coordinators }) =>
      coordinators.filter((each) => each.coordinator === one.coordinator),
    );
    return Math.round(one[field] / Math.max(1, own.flatMap(({ samples }) => samples).length));
  };
  const row = (label: string, read: (one: CoordinatorFigures) => number): readonly string[] => [
    label,
    ...figures.map((one) => read(one).toLocaleString('en-GB')),
  ];
  return [
    row('tasks accepted per simulation', mean('tasksAccepted')),
    ...(total(figures, 'tasksRefused') > 0 ? [row('tasks refused per simulation', mean('tasksRefused'))] : []),
    row('repeats fenced', (one) => one.effectsRefused),
    row('seeds failed', (one) => one.failedSeeds.length),
  ];
}

/** The number of samples in a cell. It differs between cells only if a simulation did not finish. */
export function simulationsPerCell({ situations }: Pick<Comparison, 'situations'>): string {
  const sizes = situations.flatMap(({ coordinators }) => coordinators.map(({ samples }) => samples.length));
  const most = Math.max(0, ...sizes);
  const least = Math.min(most, ...sizes.filter((size) => size > 0));
  return `${least === most ? '' : `${least} to `}${counted(most, 'simulation')}`;
}

/** Explains the star of `outageCell`, if a cell has one. */
export function starNote({ situations }: Results): string | undefined {
  const hasStar = situations.some(({ coordinators }) => coordinators.some(isStarred));
  return hasStar ? '* In most of these outages, only schedules stopped, and submitted tasks kept starting.' : undefined;
}

export const FENCING_NOTE =
  '"Run twice" leaves out the retry of an interrupted attempt, which every coordinator makes. "Repeats fenced" counts the second effects that were refused.';

/** Says what stands for the store, if a coordinator has one. */
export function storeNote(figures: readonly CoordinatorFigures[]): string | undefined {
  const names = figures.map(({ coordinator }) => coordinator).filter((name) => name === 'lease' || name === 'etcd');
  if (names.length === 0) return undefined;
  return `With ${LIST.format(names)}, one extra simulated node is the store. It fails only in "${SITUATIONS['store-dies'].label}". The other coordinators need no such node.`;
}

export interface Answer {
  readonly question: string;
  /** The coordinators' names, or why there is no answer. */
  readonly answer: string;
  readonly evidence: string;
  /** How each coordinator's design explains the evidence. */
  readonly reasons: readonly string[];
}

/** Says which coordinator is safest and which recovers fastest. One coordinator alone gets no answers. */
export function answersOf({ figures, situations }: Results): readonly Answer[] {
  if (figures.length < 2) return [];
  const leaderDies = situations.find(({ situation }) => situation === 'leader-dies');
  return [safest(figures), ...(leaderDies === undefined ? [] : [fastest(leaderDies)])];
}

function safest(figures: readonly CoordinatorFigures[]): Answer {
  const criteria: readonly ((one: CoordinatorFigures) => number)[] = [
    (one) => one.failedSeeds.length,
    (one) => one.tasksLost + one.effectsTwice,
    (one) => one.executedTwice,
  ];
  const leastOf = (left: readonly CoordinatorFigures[], read: (typeof criteria)[number]) =>
    left.filter((one) => read(one) === Math.min(...left.map(read)));
  const tied = criteria.reduce(leastOf, figures);
  const best = leastOf(tied, (one) => COORDINATORS[one.coordinator].risk);
  const harmless = figures.filter((one) => !hasHarm([one]));
  const evidence = [
    ...(harmless.length > 0 ? [`${namesOf(harmless)} lost no task and completed none twice`] : []),
    ...figures.filter((one) => hasHarm([one])).map(harmClause),
    ...(best.length < tied.length
      ? [`these simulations do not tell ${namesOf(tied)} apart, so the design decides`]
      : []),
  ];
  return {
    question: 'Safest',
    answer: namesOf(best),
    evidence: evidence.join('; '),
    reasons: figures.map(({ coordinator }) => `${coordinator} ${COORDINATORS[coordinator].storage}`),
  };
}

function harmClause({ coordinator, tasksLost, executedTwice, effectsTwice }: CoordinatorFigures): string {
  const clauses = [
    ...(tasksLost > 0 ? [`lost ${counted(tasksLost, 'task')}`] : []),
    ...(executedTwice > 0 ? [`completed ${counted(executedTwice, 'task')} twice`] : []),
    ...(effectsTwice > 0 ? [`applied ${counted(effectsTwice, 'effect')} twice`] : []),
  ];
  return `${coordinator} ${LIST.format(clauses)}`;
}

function fastest(result: SituationResult): Answer {
  const [first, second] = rankingOf(result);
  const sorted = byMedian(result);
  const unranked = first === undefined ? `unknown with fewer than ${RANKED_FROM_RUNS} seeds` : 'no clear difference';
  const times = sorted.map((one) => `${seconds(outageAt(one, 50))} on ${one.coordinator}`);
  return {
    question: 'Fastest to recover from a dead leader',
    answer: first === undefined || second === undefined ? unranked : LIST.format(first),
    evidence: `the median time without service was ${LIST.format(times)}; submitted tasks stopped in ${standstills(sorted)}`,
    reasons: sorted.map(({ coordinator }) => `${coordinator} ${COORDINATORS[coordinator].recovery}`),
  };
}

/** It gives no times, because a median of only the simulations with a stop would favour a coordinator that always stops. */
function standstills(coordinators: readonly CoordinatorSamples[]): string {
  const shares = coordinators.map(({ coordinator, samples }, place) => {
    const stopCount = samples.filter(({ standstillMs }) => standstillMs > 0).length;
    return `${stopCount} of ${place === 0 ? counted(samples.length, 'simulation') : samples.length} on ${coordinator}`;
  });
  return LIST.format(shares);
}

function namesOf(figures: readonly CoordinatorFigures[]): string {
  return LIST.format(figures.map(({ coordinator }) => coordinator));
}

/** Formats how much of its run a check covered, such as `first 10.0 s of 23.4 s`. */
export function checkedPart({ cutAtMs = Infinity, simulatedMs }: PlacementCheck): string {
  return cutAtMs < simulatedMs ? `first ${seconds(cutAtMs)} of ${seconds(simulatedMs)}` : `all ${seconds(simulatedMs)}`;
}

/** Says how much was repeated with one thread per node. */
export function threadCoverage({ placements, situations }: Pick<Comparison, 'placements' | 'situations'>): string {
  if (placements.length === 0) return 'nothing, because no simulation was repeated with one thread per node';
  const count = situations.flatMap(({ coordinators }) => coordinators.flatMap(({ samples }) => samples)).length;
  const sumMs = (read: (check: PlacementCheck) => number): number =>
    placements.reduce((sum, one) => sum + read(one), 0);
  const wholeMs = sumMs(({ simulatedMs }) => simulatedMs);
  const checkedMs = sumMs(({ cutAtMs = Infinity, simulatedMs }) => Math.min(cutAtMs, simulatedMs));
  const part =
    checkedMs < wholeMs ? `for the first ${Math.floor((100 * checkedMs) / wholeMs)}% of their time` : 'in full';
  return `${placements.length} of ${counted(count, 'simulation')} repeated with one thread per node, ${part}`;
}
