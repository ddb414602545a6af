import { shortValue } from '../../../sim/explanation/format/short-value.js';
import type { PageData } from '../file/page-data.js';
import { addressOf, seriesOf, type Timeline } from '../timeline/timeline.js';

const NUMBERS = new Intl.NumberFormat('en', { maximumFractionDigits: 3 });

export function numberText(value: number): string {
  return NUMBERS.format(value);
}

export function timeText({ axis }: PageData, atUs: number): string {
  return axis === 'time' ? `${numberText(atUs / 1000)} ms` : `#${numberText(atUs)}`;
}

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

export function eventText(timeline: Timeline, event: number): string {
  const fields = Object.entries(timeline.fields[event] ?? {}).map(
    ([name, value]) => ` ${name}=${shortValue(value, 40)}`,
  );
  return eventHeadline(timeline, event) + fields.slice(0, 8).join('');
}
