import type { ExperimentFault, ProbeLane, Sample, Span } from '../comparison.js';
import { element, textElement } from '../markup.js';
import { seconds } from './summary.js';

const BAND_PX = 18;
/** The gap keeps a leader's bar, at the bottom of its band, apart from the next row. */
const ROW_PX = BAND_PX + 8;
const FROM_MS = -2000;
const SHORTEST_TO_MS = 10_000;
const AXIS_STEPS = 5;
const MEMBERS = Object.freeze(['n1', 'n2', 'n3']);
const FAULT_LABELS: Readonly<Record<ExperimentFault['kind'], string>> = Object.freeze({
  crash: 'down',
  pause: 'paused',
  partition: 'cut off',
  drop: 'lossy link',
  'slow-link': 'slow link',
  'slow-disk': 'slow disk',
});

/** Maps a time to a percentage of the width. The picture has no fixed width, so its text stays readable on a phone. */
type Scale = (atMs: number) => number;

export const TIMELINE_LEGEND = Object.freeze([
  ['term', 'believes that it is the leader'],
  ['injected', 'fault'],
  ['start', 'a probe starts'],
  ['outage', 'longest time without service'],
] as const);

/** The end of a time axis that shows every outage and change of leader in these runs. */
export function axisEndMs(samples: readonly Sample[]): number {
  const eventsMs = samples.flatMap(({ timeline: { endMs, leaders, submitted, scheduled } }) => [
    submitted.outage?.toMs ?? 0,
    scheduled.outage?.toMs ?? 0,
    ...leaders.map(({ fromMs, toMs }) => (toMs < endMs ? toMs : fromMs)),
  ]);
  return Math.ceil(Math.max(SHORTEST_TO_MS, ...eventsMs) / AXIS_STEPS / 1000) * AXIS_STEPS * 1000;
}

/** Draws one run: a row for each node, with its faults and its terms as leader, and a row for each probe. */
export function timelinePicture(title: string, sample: Sample, toMs: number): string {
  const { faults, timeline } = sample;
  const x: Scale = (atMs) => (100 * (Math.min(Math.max(atMs, FROM_MS), toMs) - FROM_MS)) / (toMs - FROM_MS);
  const nodes = [...new Set([...MEMBERS, ...faults.map(({ node }) => node)])];
  const rows = [
    ...nodes.map((node) => [node, nodeRow(node, sample, x)] as const),
    ['submitted', probeRow(timeline.submitted, x, toMs)] as const,
    ['scheduled', probeRow(timeline.scheduled, x, toMs)] as const,
  ];
  const bottom = rows.length * ROW_PX;
  const axis = Array.from({ length: AXIS_STEPS + 1 }, (_, step) => {
    const atMs = (step * toMs) / AXIS_STEPS;
    const at = percent(x(atMs));
    const label = element(
      'text',
      { x: at, y: bottom + 13, 'text-anchor': 'middle', class: 'quiet' },
      `${atMs / 1000} s`,
    );
    return element('line', { x1: at, x2: at, y1: 0, y2: bottom, class: 'rule' }) + label;
  });
  const drawn = rows.map(([label, content], index) =>
    element(
      'g',
      { transform: `translate(0 ${index * ROW_PX})` },
      textElement(-8, 14, label, { 'text-anchor': 'end' }),
      content,
    ),
  );
  return element(
    'svg',
    { height: bottom + 18, role: 'img', 'aria-label': title, class: 'timeline' },
    ...axis,
    ...drawn,
  );
}

function nodeRow(node: string, { faults, timeline }: Sample, x: Scale): string {
  const own = faults.filter((fault) => fault.node === node);
  const bands = own.map(({ atMs, forMs = Infinity }) => band({ fromMs: atMs, toMs: atMs + forMs }, x, 'injected'));
  const [first] = own;
  // One label names all faults of the node, because their bands can overlap.
  const names = [...new Set(own.map(({ kind }) => FAULT_LABELS[kind]))].join(', ');
  const label = first === undefined ? '' : element('text', { x: percent(x(first.atMs)), dx: 3, y: 11 }, names);
  const terms = timeline.leaders.filter((term) => term.node === node).map((term) => band(term, x, 'term', 14, 5));
  return [...bands, label, ...terms].join('');
}

function probeRow({ startsMs, outage }: ProbeLane, x: Scale, toMs: number): string {
  const starts = startsMs
    .filter((atMs) => FROM_MS <= atMs && atMs <= toMs)
    .map((atMs) => element('rect', { x: percent(x(atMs)), y: 5, width: 1.5, height: 10, class: 'start' }));
  if (outage === undefined) return starts.join('');
  const middle = percent(x((outage.fromMs + outage.toMs) / 2));
  const label = element('text', { x: middle, y: 14, class: 'length' }, seconds(outage.toMs - outage.fromMs));
  return [band(outage, x, 'outage'), ...starts, label].join('');
}

function band({ fromMs, toMs }: Span, x: Scale, cssClass: string, y = 1, height = BAND_PX): string {
  return element('rect', { x: percent(x(fromMs)), width: percent(x(toMs) - x(fromMs)), y, height, class: cssClass });
}

export function percent(share: number): string {
  return `${share.toFixed(2)}%`;
}
