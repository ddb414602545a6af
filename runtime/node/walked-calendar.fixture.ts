import * as fc from 'fast-check';
import type { TickRules } from '../ports.js';

/** An instant and the corresponding local time, both in milliseconds. Local times are represented as if in UTC. */
export interface Moment {
  readonly instantMs: number;
  readonly localMs: number;
}

/** Steps through a period and asks Intl for the local time at each step. */
export function walkZone(timeZone: string, from: string, days: number, stepMs: number): readonly Moment[] {
  const fields = { year: 'numeric', month: '2-digit', day: '2-digit' } as const;
  const time = { hour: '2-digit', minute: '2-digit', second: '2-digit', hourCycle: 'h23' } as const;
  // The Swedish locale formats dates as 2026-03-08 02:30:00.
  const format = new Intl.DateTimeFormat('sv-SE', { timeZone, ...fields, ...time });
  const startMs = Date.parse(from);
  return Array.from({ length: Math.round((days * 86_400_000) / stepMs) }, (_, index) => {
    const instantMs = startMs + index * stepMs;
    return { instantMs, localMs: Date.parse(`${format.format(instantMs).replace(' ', 'T')}Z`) };
  });
}

/** One cron field: its source text and the values that it matches. */
interface Field {
  readonly text: string;
  readonly values: ReadonlySet<number>;
}

export interface Expression {
  readonly text: string;
  readonly second: Field;
  readonly minute: Field;
  readonly hour: Field;
  readonly day: Field;
  readonly weekday: Field;
}

function count(from: number, to: number, step = 1): ReadonlySet<number> {
  const values = new Set<number>();
  for (let value = from; value <= to; value += step) values.add(value);
  return values;
}

/** Generates single values, lists, ranges (including wrapping ones), steps and stars. */
function drawField(min: number, max: number): fc.Arbitrary<Field> {
  const value = fc.integer({ min, max });
  const step = fc.integer({ min: 1, max: Math.min(12, max) });
  const span = fc.tuple(value, value).map((pair) => pair.sort((a, b) => a - b) as [number, number]);
  return fc.oneof(
    fc.constant({ text: '*', values: count(min, max) }),
    value.map((one) => ({ text: `${one}`, values: new Set([one]) })),
    fc.array(value, { minLength: 2, maxLength: 4 }).map((list) => ({ text: list.join(), values: new Set(list) })),
    span.map(([from, to]) => ({ text: `${from}-${to}`, values: count(from, to) })),
    span
      .filter(([from, to]) => from < to)
      .map(([to, from]) => ({ text: `${from}-${to}`, values: new Set([...count(from, max), ...count(min, to)]) })),
    step.map((by) => ({ text: `*/${by}`, values: count(min, max, by) })),
    fc.tuple(value, step).map(([from, by]) => ({ text: `${from}/${by}`, values: count(from, max, by) })),
    fc.tuple(span, step).map(([[from, to], by]) => ({ text: `${from}-${to}/${by}`, values: count(from, to, by) })),
  );
}

const ZERO: Field = { text: '0', values: new Set([0]) };
const ANY_DAY: Field = { text: '*', values: count(0, 31) };

/** Expressions with whole minutes, or with seconds too. */
export function drawExpression(withSeconds: boolean): fc.Arbitrary<Expression> {
  const day = (field: fc.Arbitrary<Field>): fc.Arbitrary<Field> =>
    fc.oneof({ weight: 4, arbitrary: fc.constant(ANY_DAY) }, field);
  return fc
    .record({
      second: withSeconds ? drawField(0, 59) : fc.constant(ZERO),
      minute: drawField(0, 59),
      hour: drawField(0, 23),
      day: day(drawField(1, 31)),
      weekday: day(drawField(0, 6)),
    })
    .map((fields) => {
      const { second, minute, hour, day, weekday } = fields;
      return { ...fields, text: [second, minute, hour, day, { text: '*' }, weekday].map(({ text }) => text).join(' ') };
    });
}

/** Generates optional rules for daylight saving changes. */
export const drawRules: fc.Arbitrary<TickRules> = fc.record(
  {
    skippedTimes: fc.constantFrom('skip', 'before', 'after'),
    repeatedTimes: fc.constantFrom('first', 'second', 'both'),
  },
  { requiredKeys: [] },
);

function isMeant({ second, minute, hour, day, weekday }: Expression, localMs: number): boolean {
  const isTime =
    minute.values.has(Math.floor(localMs / 60_000) % 60) &&
    hour.values.has(Math.floor(localMs / 3_600_000) % 24) &&
    second.values.has(Math.floor(localMs / 1000) % 60);
  if (!isTime) return false;
  const time = new Date(localMs);
  const [isDay, isWeekday] = [day.values.has(time.getUTCDate()), weekday.values.has(time.getUTCDay())];
  // If both day fields are restricted, matching one is enough.
  return day.text === '*' || weekday.text === '*' ? isDay && isWeekday : isDay || isWeekday;
}

/** Finds an expression's firing times by brute force. It tests every given moment. */
export function walkTicks(
  expression: Expression,
  moments: readonly Moment[],
  stepMs: number,
  rules: TickRules = {},
): readonly number[] {
  const isHourly = expression.hour.values.size === 24;
  const { skippedTimes = isHourly ? 'skip' : 'after', repeatedTimes = isHourly ? 'both' : 'first' } = rules;
  const lastShown = new Map(
    repeatedTimes === 'second' ? moments.map(({ instantMs, localMs }) => [localMs, instantMs]) : [],
  );
  const ticks = new Set<number>();
  let latestMs = moments[0]!.localMs - stepMs;
  for (const { instantMs, localMs } of moments) {
    let isSkipped = false;
    for (let ms = latestMs + stepMs; ms < localMs; ms += stepMs) isSkipped ||= isMeant(expression, ms);
    if (isSkipped && skippedTimes !== 'skip') ticks.add(skippedTimes === 'after' ? instantMs : instantMs - 1000);
    const isItsTurn =
      repeatedTimes === 'both' ||
      (repeatedTimes === 'first' ? localMs > latestMs : lastShown.get(localMs) === instantMs);
    if (isItsTurn && isMeant(expression, localMs)) ticks.add(instantMs);
    latestMs = Math.max(latestMs, localMs);
  }
  return [...ticks].sort((a, b) => a - b);
}
