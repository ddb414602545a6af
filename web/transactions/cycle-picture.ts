import type { AnomalyInstance, ExplainedDependency, NamedTransaction } from '../../sim/checkers/transactions/index.js';
import { element, escapeText, textElement } from '../report/markup.js';

const LEFT = 46;
const TOP = 8;
const BOX = 46;
const GAP = 42;
const PADDING = 12;
const CHARACTER = 7.3;
const WIDTH_MAX = 1200;
const WIDTH_MIN = 420;
const TURN = 12;

/**
 * Draws a dependency cycle as a column of transactions. A labelled arrow leads from each transaction to the next, and
 * from the last back to the first.
 */
export function cyclePicture(title: string, { transactions, dependencies }: AnomalyInstance): string {
  const texts = [...transactions.map(({ text }) => text), ...dependencies.map(labelOf)];
  const longest = Math.max(...texts.map((text) => text.length));
  const width = Math.min(WIDTH_MAX, Math.max(WIDTH_MIN, LEFT + 4 * PADDING + longest * CHARACTER));
  const height = TOP + transactions.length * (BOX + GAP) + PADDING;
  const boxes = transactions.map((transaction, place) => box(transaction, topOf(place), width));
  const arrows = dependencies.map((dependency, place) =>
    place < transactions.length - 1 ? arrowDown(dependency, place, width) : arrowBack(dependency, place, width),
  );
  const size = { viewBox: `0 0 ${width} ${height}`, width, height };
  return element('svg', { ...size, role: 'img', 'aria-label': title, class: 'cycle' }, HEADS, ...arrows, ...boxes);
}

const KINDS = ['ww', 'wr', 'rw', 'process', 'realtime'] as const;

/** One arrowhead per dependency kind, in the colour of its line. */
const HEADS = element(
  'defs',
  {},
  ...KINDS.map((kind) =>
    element(
      'marker',
      { id: `head-${kind}`, viewBox: '0 0 8 8', refX: 7, refY: 4, markerWidth: 5, markerHeight: 5, orient: 'auto' },
      element('path', { d: 'M0 0 L8 4 L0 8 z', class: `head ${kind}` }),
    ),
  ),
);

function topOf(place: number): number {
  return TOP + place * (BOX + GAP);
}

function labelOf({ kind, reason }: ExplainedDependency): string {
  return `${kind}  ${reason}`;
}

function box({ name, operation, text }: NamedTransaction, top: number, width: number): string {
  const where = operation.line > 0 ? `line ${operation.line}, ` : '';
  const outcome = operation.returnedAt === Infinity ? ', outcome unknown' : '';
  const x = LEFT + PADDING;
  return element(
    'g',
    {},
    element('title', {}, escapeText(text)),
    element('rect', { x: LEFT, y: top, width: width - LEFT - 2, height: BOX, rx: 5, class: 'transaction' }),
    textElement(x, top + 18, name, { class: 'name' }),
    textElement(x + 34, top + 18, `${where}process ${operation.process}${outcome}`, { class: 'quiet' }),
    textElement(x, top + 36, fitting(text, width), { class: 'steps' }),
  );
}

function arrowDown(dependency: ExplainedDependency, place: number, width: number): string {
  const x = LEFT + 2 * PADDING;
  const start = topOf(place) + BOX;
  return arrow(dependency, `M${x} ${start} V${start + GAP - 1}`, start + GAP / 2 + 4, width);
}

function arrowBack(dependency: ExplainedDependency, place: number, width: number): string {
  const x = LEFT + 2 * PADDING;
  const bottom = topOf(place) + BOX;
  const turn = bottom + GAP / 2;
  const end = topOf(0) + BOX / 2;
  const path =
    `M${x} ${bottom} V${turn - TURN} Q${x} ${turn} ${x - TURN} ${turn} H${LEFT / 2 + TURN} ` +
    `Q${LEFT / 2} ${turn} ${LEFT / 2} ${turn - TURN} V${end + TURN} Q${LEFT / 2} ${end} ${LEFT / 2 + TURN} ${end} H${LEFT - 1}`;
  return arrow(dependency, path, turn + 4, width);
}

function arrow(dependency: ExplainedDependency, path: string, y: number, width: number): string {
  const { kind, reason } = dependency;
  const x = LEFT + 3 * PADDING;
  return element(
    'g',
    {},
    element('title', {}, escapeText(reason)),
    element('path', { d: path, class: `dependency ${kind}`, 'marker-end': `url(#head-${kind})` }),
    textElement(x, y, kind, { class: `kind ${kind}` }),
    textElement(x + (kind.length + 1) * CHARACTER, y, fitting(reason, width - (kind.length + 3) * CHARACTER), {}),
  );
}

/** Truncates a label to fit. The tooltip has the full text. */
function fitting(text: string, width: number): string {
  const room = Math.floor((width - LEFT - 3 * PADDING) / CHARACTER);
  return text.length <= room ? text : `${text.slice(0, room - 1)}…`;
}
