// The texts that the debugger shows for events, and that the search therefore reads.
import { append } from '../../../runtime/collections/lists.js';
import type { ShownRun } from './shown-run.js';
import { addressOf, countBelow, findStep, NO_EVENT, seriesOf, type Timeline } from './timeline.js';

/** By event, the lines that the story, the cause and the faults have about it. */
export type Captions = ReadonlyMap<number, readonly string[]>;

/** Describes an event without its payload. */
export function eventHeadline(timeline: Timeline, event: number): string {
  const { kind, lane, actor, type, from, reason } = seriesOf(timeline, event);
  const who = `${timeline.lanes[lane]}${actor === '' ? '' : `/${actor}`}`;
  switch (kind) {
    case 'turn':
      return (
        timeline.labels?.[addressOf(timeline, event)]?.long ??
        (from === '' ? `${who} handles ${type}` : `${who} receives ${type} from ${from}`)
      );
    case 'observation':
      return `${who} observes ${type}`;
    case 'lost':
      return `${type} from ${from} to ${who} is lost: ${reason}`;
    case 'operation':
      return `process ${who}: ${type}`;
  }
}

/** A text without an event of its own, such as that of a fault, goes to the next event. */
export function captionsOf({ timeline, story, cause, summary }: ShownRun): Captions {
  const captions = new Map<number, string[]>();
  const eventAt = (atUs: number): number => Math.min(countBelow(timeline.atUs, atUs), timeline.atUs.length - 1);
  const verdict = cause === undefined ? [summary] : [summary, cause.summary, ...cause.notes];
  for (const { event, atUs, lines, isViolation } of story) {
    for (const line of isViolation ? [...lines, ...verdict] : lines)
      append(captions, event === NO_EVENT ? eventAt(atUs) : event, line);
  }
  for (const { name, fromUs } of timeline.faults) append(captions, eventAt(fromUs), name);
  for (const { step, column, lines } of cause?.rows ?? [])
    append(captions, findStep(timeline, step), [cause?.titles[column], ...lines.map(({ text }) => text)].join(' '));
  return captions;
}
