import { cut } from './short-value.js';
import type { Story, StoryEvent } from '../story/story-event.js';
import { endLines, storyLines, type StoryLine } from './story-lines.js';
import { TurnWriter } from './turn-lines.js';

/**
 * One printed row of the events that led to a violation. `place` holds the time and step columns, and is blank except
 * in an event's first row.
 */
export interface StoryRow {
  readonly kind: StoryLine['kind'];
  readonly place: string;
  readonly text: string;
}

export interface StoryTextOptions {
  /** The row width in characters. Default 180. */
  readonly width?: number;
  /** Print only one row per event. The row shows the event's observations, or its first line if it has none. */
  readonly isBrief?: boolean;
  /** An extra column between the step and the text, such as a bar chart. */
  readonly sideColumn?: { readonly head: string; of(event: StoryEvent, next: StoryEvent | undefined): string };
}

const TIME_WIDTH = 10;
const MIN_STEP_WIDTH = 9;
/** The spaces between the columns, and the marker or indent before the text. */
const PADDING = 7;
const WIDTH = 180;
const LEAST_ROOM = 20;

/** Lays out the events that led to a violation in columns: time, step and description. */
export function storyRows(
  story: Story,
  { width = WIDTH, sideColumn, isBrief = false }: StoryTextOptions = {},
): readonly StoryRow[] {
  const sideColumnWidth = sideColumn === undefined ? 0 : sideColumn.head.length + 2;
  const stepWidth = stepWidthOf(story);
  const room = Math.max(LEAST_ROOM, width - TIME_WIDTH - stepWidth - sideColumnWidth - PADDING);
  const rowsOf = (kind: StoryRow['kind'], place: string, texts: readonly string[]): readonly StoryRow[] =>
    texts.map((text, row) => ({
      kind,
      place: row === 0 ? place : ' '.repeat(place.length),
      text: row === 0 ? `${kind === 'violation' ? '! ' : '  '}${text}` : `    ${text}`,
    }));
  const writer = new TurnWriter(story);
  const events = storyLines(story).flatMap(({ atMs, step, kind, lines }, index) => {
    const event = story.events[index]!;
    const column = sideColumn?.of(event, story.events[index + 1]) ?? '';
    const isWhole = event.kind === 'node' || (event.kind === 'turn' && (event.isViolation || event.isKey === true));
    const shown = isBrief
      ? [cut(event.kind === 'turn' ? writer.headline(event) : withNote(lines[0]!, event), room - 1)]
      : lines.flatMap((line) => (isWhole ? inRows(line, room) : [cut(line, room - 1)]));
    return rowsOf(kind, placeOf(atMs, step.padEnd(stepWidth), column.padEnd(sideColumnWidth)), shown);
  });
  if (isBrief) return events;
  const end = placeOf('end', ' '.repeat(stepWidth), ' '.repeat(sideColumnWidth));
  return [...events, ...endLines(story).flatMap((line) => rowsOf('node', end, inRows(line, room)))];
}

export function storyHead(story: Story, { sideColumn }: StoryTextOptions = {}): string {
  return `${placeOf('ms', 'step'.padEnd(stepWidthOf(story)), sideColumn === undefined ? '' : `${sideColumn.head}  `)}  what led to it`;
}

function withNote(line: string, event: StoryEvent): string {
  return event.kind === 'node' && event.note !== undefined ? `${line}; ${event.note}` : line;
}

function stepWidthOf({ events }: Story): number {
  const steps = events.map((event) =>
    event.kind === 'fault' ? '' : event.kind === 'turn' ? event.turn.step : event.step,
  );
  return Math.max(MIN_STEP_WIDTH, ...steps.map((step) => step.length));
}

function placeOf(atMs: string, step: string, column: string): string {
  return `${atMs.padStart(TIME_WIDTH)}  ${step} ${column}`;
}

/** Wraps a line at spaces where possible, and indents the continuation rows. */
function inRows(line: string, length: number): readonly string[] {
  if (line.length <= length) return [line];
  const space = line.lastIndexOf(' ', length);
  const end = space > length / 2 ? space : length;
  return [line.slice(0, end), ...inRows(`  ${line.slice(end).trimStart()}`, length)];
}
