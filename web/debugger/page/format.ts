import { shortValue } from '../../../sim/explanation/format/short-value.js';
import type { PageData } from '../file/page-data.js';
import { eventHeadline } from '../timeline/captions.js';
import type { Timeline } from '../timeline/timeline.js';

const NUMBERS = new Intl.NumberFormat('en', { maximumFractionDigits: 3 });

export function numberText(value: number): string {
  return NUMBERS.format(value);
}

export function timeText({ axis }: PageData, atUs: number): string {
  return axis === 'time' ? `${numberText(atUs / 1000)} ms` : `#${numberText(atUs)}`;
}

export function eventText(timeline: Timeline, event: number): string {
  const fields = Object.entries(timeline.fields[event] ?? {}).map(
    ([name, value]) => ` ${name}=${shortValue(value, 40)}`,
  );
  return eventHeadline(timeline, event) + fields.slice(0, 8).join('');
}
