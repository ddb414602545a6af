import type { Operation, ProcessName } from '../../sim/checkers/histories/index.js';
import { describeOperation, type Counterexample } from '../../sim/checkers/linearizability/index.js';
import { element, escapeText, textElement } from '../report/markup.js';
import { shownOperations, type ShownOperation } from './shown-operations.js';

const TOP = 30;
const LANE = 46;
/**
 * The minimum horizontal distance between two events, in pixels. An event is the call or the return of an operation.
 */
const EVENT = 38;
const BAR = 15;
const BADGE = 17;
const DIGIT = 6.4;
const CHARACTER = 6.1;
const BOLD_CHARACTER = 7;
/** The gap between two labels in the same process's row, in pixels. */
const GAP = 12;
/** Longer labels are truncated, except the label of the failing operation. */
const LABEL_CHARACTERS_MAX = 32;
const NAME_CHARACTERS_MAX = 30;
/** A vertical line marks the failure. This is half the width of the line's caption. */
const LIMIT_TEXT = 150;

interface Label {
  readonly text: string;
  readonly width: number;
}

/** The positions in the picture. Events are in history order, spaced so that their labels fit. */
interface Layout {
  readonly xOf: (position: number) => number;
  readonly laneOf: ReadonlyMap<ProcessName, number>;
  readonly labels: ReadonlyMap<Operation, Label>;
  readonly left: number;
  readonly right: number;
  readonly height: number;
}

/**
 * Draws the part of a history around the failure. Each process has a row, and each operation is a bar from call to
 * return. Numbers mark the linearization points of the longest valid order. A vertical line marks where the history
 * stops being linearizable.
 */
export function historyPicture(title: string, counterexample: Counterexample): string {
  const operations = shownOperations(counterexample);
  const layout = layoutOf(operations);
  const { right, height, labels, xOf } = layout;
  const layers = [
    ...lanes(layout),
    ...operations.map((shown) => bar(shown, layout)),
    limit(counterexample.culprit, layout),
    moments(operations, layout),
    ...operations.map((shown) => label(shown, layout)),
  ];
  const ends = operations.map(({ operation }) => xOf(operation.calledAt) + (labels.get(operation)?.width ?? 0));
  const width = Math.ceil(Math.max(right + 20, ...ends, xOf(counterexample.culprit.returnedAt) + LIMIT_TEXT));
  const size = { viewBox: `0 0 ${width} ${height}`, width, height };
  return element('svg', { ...size, role: 'img', 'aria-label': title, class: 'history' }, ...layers);
}

function layoutOf(operations: readonly ShownOperation[]): Layout {
  const laneOf = new Map<ProcessName, number>();
  for (const { operation } of operations) {
    if (!laneOf.has(operation.process)) laneOf.set(operation.process, TOP + laneOf.size * LANE + LANE / 2);
  }
  const left = 20 + Math.max(...[...laneOf.keys()].map((process) => widthOf(nameOf(process), BOLD_CHARACTER)));
  const labels = new Map(operations.map((shown) => [shown.operation, labelOf(shown)]));
  const places = placesOf(operations, labels, left);
  const right = Math.max(left, ...places.values()) + EVENT * 1.5;
  const xOf = (position: number): number => places.get(position) ?? right;
  return { xOf, laneOf, labels, left, right, height: TOP + laneOf.size * LANE + 10 };
}

/**
 * Assigns an x coordinate to each operation's call and return, in history order. If two labels in one row would
 * overlap, the later call moves to the right.
 */
function placesOf(
  operations: readonly ShownOperation[],
  labels: ReadonlyMap<Operation, Label>,
  left: number,
): ReadonlyMap<number, number> {
  const times = operations.flatMap(({ operation }) => [operation.calledAt, operation.returnedAt]);
  const positions = [...new Set(times.filter(Number.isFinite))].sort((one, other) => one - other);
  const calledAt = new Map(operations.map(({ operation }) => [operation.calledAt, operation]));
  const distance = Math.max(EVENT, ...operations.map(({ place }) => badgeWidth(place ?? 0) + 4));
  const freeFrom = new Map<ProcessName, number>();
  const places = new Map<number, number>();
  let x = left - distance / 2;
  for (const position of positions) {
    const call = calledAt.get(position);
    x = Math.max(x + distance, call === undefined ? 0 : (freeFrom.get(call.process) ?? 0));
    places.set(position, x);
    if (call !== undefined) freeFrom.set(call.process, x + (labels.get(call)?.width ?? 0) + GAP);
  }
  return places;
}

function labelOf({ operation, role }: ShownOperation): Label {
  const description = describeOperation(operation);
  if (role === 'culprit') return { text: description, width: widthOf(description, BOLD_CHARACTER) };
  const text = shortened(description, LABEL_CHARACTERS_MAX);
  return { text, width: widthOf(text, CHARACTER) };
}

function nameOf(process: ProcessName): string {
  return shortened(`process ${process}`, NAME_CHARACTERS_MAX);
}

function shortened(text: string, charactersMax: number): string {
  const characters = [...text];
  return characters.length <= charactersMax ? text : `${characters.slice(0, charactersMax - 1).join('')}…`;
}

/** Estimates the width of a string. East Asian characters and emoji count double. */
function widthOf(text: string, ofCharacter: number): number {
  let characters = 0;
  for (const character of text) characters += (character.codePointAt(0) ?? 0) >= 0x2e80 ? 2 : 1;
  return characters * ofCharacter;
}

function lanes({ laneOf, left, right }: Layout): readonly string[] {
  return [...laneOf].map(([process, y]) => {
    const lane = element('line', { x1: left, x2: right, y1: y, y2: y, class: 'tick' });
    return lane + textElement(left - 10, y + 4, nameOf(process), { 'text-anchor': 'end', class: 'process' });
  });
}

function bar({ operation, role, place }: ShownOperation, layout: Layout): string {
  const y = layout.laneOf.get(operation.process) ?? 0;
  const x = layout.xOf(operation.calledAt);
  const end = layout.xOf(operation.returnedAt);
  const openClass = operation.returnedAt === Infinity ? ' open' : '';
  const where = operation.line > 0 ? `, line ${operation.line}` : '';
  const placed = place === undefined ? '' : `, number ${place} in the order`;
  const description = `process ${operation.process}${where}: ${describeOperation(operation)}${placed}`;
  const box = { x, y: y - BAR / 2, width: end - x, height: BAR, rx: 3, class: `operation ${role}${openClass}` };
  return element('g', {}, element('title', {}, escapeText(description)), element('rect', box));
}

function label({ operation, role }: ShownOperation, { laneOf, xOf, labels }: Layout): string {
  const y = (laneOf.get(operation.process) ?? 0) - BAR / 2 - 4;
  return textElement(xOf(operation.calledAt), y, labels.get(operation)?.text ?? '', { class: `label ${role}` });
}

function limit({ returnedAt }: Operation, { xOf, height }: Layout): string {
  const x = xOf(returnedAt);
  const line = element('line', { x1: x, x2: x, y1: TOP - 10, y2: height - 4, class: 'limit' });
  const text = 'not linearizable from this point';
  // Keep the caption from being clipped at the left edge.
  return line + textElement(Math.max(x, LIMIT_TEXT), TOP - 15, text, { 'text-anchor': 'middle', class: 'culprit' });
}

function badgeWidth(place: number): number {
  return Math.max(BADGE, String(place).length * DIGIT + 7);
}

/** Draws the numbered linearization points from left to right, each between its operation's call and return. */
function moments(operations: readonly ShownOperation[], layout: Layout): string {
  const ordered = operations
    .filter(({ place }) => place !== undefined)
    .sort((left, right) => (left.place ?? 0) - (right.place ?? 0));
  const gaps: ShownOperation[][] = [];
  let latest = -Infinity;
  for (const shown of ordered) {
    // Group the markers by their leftmost possible x position. A marker must be to the right of its own operation's
    // call and of all lower-numbered markers. So a new group starts whenever an operation was called later than all the
    // previous ones.
    if (shown.operation.calledAt > latest || gaps.length === 0) gaps.push([]);
    latest = Math.max(latest, shown.operation.calledAt);
    gaps.at(-1)?.push(shown);
  }
  const points = gaps.flatMap((gap) => {
    const start = layout.xOf(Math.max(...gap.map(({ operation }) => operation.calledAt)));
    return gap.map((shown, index) => ({
      x: start + ((index + 1) * EVENT) / (gap.length + 1),
      y: layout.laneOf.get(shown.operation.process) ?? 0,
      place: shown.place ?? 0,
    }));
  });
  const path = element('polyline', {
    points: points.map(({ x, y }) => `${x.toFixed(1)},${y}`).join(' '),
    class: 'moments',
  });
  const badges = points.map(({ x, y, place }) =>
    element(
      'g',
      { class: 'moment' },
      element('rect', {
        x: x - badgeWidth(place) / 2,
        y: y - BADGE / 2,
        rx: BADGE / 2,
        width: badgeWidth(place),
        height: BADGE,
      }),
      textElement(x, y + 3.5, String(place), { 'text-anchor': 'middle' }),
    ),
  );
  return path + badges.join('');
}
