import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { dateOf, dayNumberOf, daysInMonth, weekdayOf } from './civil-date.js';
import { CronSyntaxError } from './cron-syntax-error.js';
import { DaySet } from './day-set.js';
import { readTickSources } from './tick-sources.js';

const DAY_MS = 86_400_000;
const dayNumber = fc.integer({ min: 0, max: dayNumberOf({ year: 2999, month: 12, day: 31 }) });

/** Valid and invalid fragments, to be combined at random. */
const PIECES = [
  '@every',
  '@at',
  '@daily',
  ' ',
  '|',
  '15m',
  '0s',
  '2026-02-29',
  'T18:00',
  ':61',
  'Z',
  '+25:00',
  '..',
  '12-25',
];
const noise = fc
  .array(fc.oneof(fc.constantFrom(...PIECES, '*', 'FRI', '0 0 * * *'), fc.string({ maxLength: 4 })), { maxLength: 8 })
  .map((pieces) => pieces.join(''));

function isoDay(day: number): string {
  return new Date(day * DAY_MS).toISOString().slice(0, 10);
}

function isRefused(read: () => unknown): boolean {
  try {
    read();
    return false;
  } catch (error) {
    expect(error).toBeInstanceOf(CronSyntaxError);
    expect((error as Error).message).not.toBe('');
    return true;
  }
}

it('counts days like Date does', async () => {
  await fc.assert(
    fc.property(dayNumber, (day) => {
      const date = new Date(day * DAY_MS);
      const civil = { year: date.getUTCFullYear(), month: date.getUTCMonth() + 1, day: date.getUTCDate() };
      expect(dateOf(day)).toEqual(civil);
      expect(dayNumberOf(civil)).toBe(day);
      expect(weekdayOf(day)).toBe(date.getUTCDay());
      expect(daysInMonth(civil.year, civil.month)).toBe(new Date(Date.UTC(civil.year, civil.month, 0)).getUTCDate());
    }),
  );
});

describe('an expression', () => {
  it('can be a local time or a time with a UTC offset', async () => {
    const offsets = fc.constantFrom('', 'Z', '+05:45', '-08:00');
    await fc.assert(
      fc.property(dayNumber, fc.nat(1439), offsets, (day, minute, offset) => {
        const time = new Date(day * DAY_MS + minute * 60_000).toISOString().slice(0, 16);
        const [source] = readTickSources(`@at ${time}${offset}`);
        const atMs = Date.parse(`${time}${offset === '' ? 'Z' : offset}`);
        if (source?.kind === 'instant') expect([offset !== '', source.atMs]).toEqual([true, atMs]);
        else if (source?.kind === 'local')
          expect([source.nextLocal(atMs - 1), source.nextLocal(atMs)]).toEqual([atMs, undefined]);
        else expect.unreachable();
      }),
    );
  });

  it('can combine several sources, and rejects intervals that are out of range', () => {
    const sources = readTickSources('0 9 * * MON | @every 90m | @daily');
    expect(sources.map(({ kind }) => kind)).toEqual(['local', 'interval', 'local']);
    for (const text of ['@every 999ms', '@every 367d', '@every', '@sometimes', Array(33).fill('@daily').join('|')]) {
      expect(
        isRefused(() => readTickSources(text)),
        text,
      ).toBe(true);
    }
  });

  it('is parsed or rejected with a reason, for any input', async () => {
    await fc.assert(
      fc.property(noise, (text) => void isRefused(() => readTickSources(text))),
      { numRuns: 2_000 },
    );
  });
});

describe('a set of days', () => {
  it('contains exactly the days in its ranges', async () => {
    await fc.assert(
      fc.property(dayNumber, fc.nat(800), fc.integer({ min: -900, max: 900 }), (from, length, distance) => {
        const day = from + distance;
        const isWithin = distance >= 0 && distance <= length;
        expect(new DaySet([`${isoDay(from)}..${isoDay(from + length)}`]).has(day)).toBe(isWithin);
        const yearly = (number: number): string => isoDay(number).slice(5);
        expect(new DaySet([yearly(from)]).has(day)).toBe(yearly(from) === yearly(day));
        const [first, last, asked] = [from, from + length, day].map(yearly) as [string, string, string];
        const isInYear = first <= last ? first <= asked && asked <= last : first <= asked || asked <= last;
        expect(new DaySet([`${first}..${last}`]).has(day)).toBe(isInYear);
      }),
    );
  });

  it('accepts weekday ranges, also across the end of the week', () => {
    const weekend = new DaySet(['FRI-SUN', 'wed']);
    expect([0, 1, 2, 3, 4, 5, 6].filter((day) => weekend.has(day)).map(weekdayOf)).toEqual([5, 6, 0, 3]);
  });

  it('is parsed or rejected with a reason, for any input', async () => {
    await fc.assert(
      fc.property(noise, (text) => void isRefused(() => new DaySet([text]))),
      { numRuns: 2_000 },
    );
    for (const text of ['2026-02-29', '13-01', '2026-05-02..2026-05-01', '01-01..2026-02-01']) {
      expect(
        isRefused(() => new DaySet([text])),
        text,
      ).toBe(true);
    }
  });
});
