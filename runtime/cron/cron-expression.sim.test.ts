import { Cron } from 'croner';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CronExpression } from './cron-expression.js';
import { CronSyntaxError } from './cron-syntax-error.js';

const FROM_MS = Date.UTC(2026, 0, 30, 22, 59, 30);

/** Generates valid or almost valid fields. Numbers can be slightly out of range. */
function drawField(
  max: number,
  names: readonly string[],
  more: readonly fc.Arbitrary<string>[] = [],
): fc.Arbitrary<string> {
  const number = fc.integer({ min: 0, max: max + 1 }).map(String);
  const value = names.length === 0 ? number : fc.oneof(number, fc.constantFrom(...names));
  const range = fc.tuple(value, value).map(([from, to]) => `${from}-${to}`);
  const step = fc.tuple(fc.oneof(fc.constantFrom('*', '*', ''), value, range), fc.integer({ min: 0, max }));
  const item = fc.oneof(
    value,
    value,
    range,
    step.map(([from, by]) => `${from}/${by}`),
    fc.constant('*'),
    ...more,
  );
  const list = fc.array(item, { minLength: 1, maxLength: 3 }).map((items) => items.join(','));
  return fc.oneof({ weight: 2, arbitrary: fc.constant('*') }, { weight: 3, arbitrary: list });
}

const MONTHS = ['JAN', 'feb', 'Dec'];
const WEEKDAYS = ['SUN', 'mon', 'Fri', 'SAT'];
const drawDay = drawField(31, [], [fc.constantFrom('L', 'LW', '15W', '1W', '31w', 'W', '40W')]);
const drawWeekday = fc
  .tuple(
    fc.constantFrom('', '', '+'),
    drawField(7, WEEKDAYS, [fc.constantFrom('FRIL', '5#2', 'mon#L', '1-3#1', '2#6', 'L', '#1')]),
  )
  .map((parts) => parts.join(''));
const drawExpression = fc
  .tuple(drawField(59, []), drawField(59, []), drawField(23, []), drawDay, drawField(12, MONTHS), drawWeekday)
  .chain((fields) => fc.constantFrom(fields.join(' '), fields.slice(1).join(' ')));

/**
 * The first few matching times according to croner. Returns undefined if
 * croner rejects the expression.
 */
function byCroner(text: string): readonly (number | undefined)[] | undefined {
  try {
    const cron = new Cron(withoutAmbiguousStars(text), {
      utcOffset: 0,
      mode: '5-or-6-parts',
      sloppyRanges: true,
      paused: true,
    });
    return chain((afterMs) => cron.nextRun(new Date(afterMs))?.getTime());
  } catch {
    return undefined;
  }
}

/**
 * croner reads a list of days as "any day" if it starts with `*`, like the cron daemon. Orrery does so if it has only
 * `*` and `L`. Returns a spelling that both read in Orrery's way.
 */
function withoutAmbiguousStars(text: string): string {
  return text.replaceAll(/(?<= )(L,)*\*(,L)*(?= \S+ \S+$)/g, '*').replaceAll(/(?<=^| )\*,/g, '*/1,');
}

function chain(next: (afterMs: number) => number | undefined): readonly (number | undefined)[] {
  const found: (number | undefined)[] = [];
  for (let atMs: number | undefined = FROM_MS; atMs !== undefined && found.length < 6;) found.push((atMs = next(atMs)));
  return found;
}

function read(text: string): CronExpression | undefined {
  try {
    return new CronExpression(text);
  } catch (error) {
    if (error instanceof CronSyntaxError) return undefined;
    throw error;
  }
}

/**
 * The first matching times from the start of 2026, formatted as `MM-DD`. With a larger `length`, the format includes
 * the year and hour.
 */
function days(text: string, count: number, length = 10): readonly string[] {
  const cron = new CronExpression(text);
  const found: string[] = [];
  for (let atMs = Date.UTC(2026, 0, 1) - 1; found.length < count;) {
    atMs = cron.nextLocal(atMs)!;
    found.push(new Date(atMs).toISOString().slice(length === 10 ? 5 : 0, length));
  }
  return found;
}

describe('a cron expression', () => {
  it('matches the same times as croner, if croner accepts it', async () => {
    await fc.assert(
      fc.property(drawExpression, (text) => {
        const known = byCroner(text);
        const cron = read(text);
        if (known !== undefined) expect(chain((afterMs) => cron!.nextLocal(afterMs))).toEqual(known);
      }),
      { numRuns: 3_000 },
    );
  });

  it.each([
    ['0 0 * 1 FRI-MON', '01-01', ['01-02', '01-03', '01-04', '01-05', '01-09']],
    ['0 0 * 1 SUN-SUN', '', ['01-04', '01-11', '01-18']],
    ['0 0 * 1 7/2', '', ['01-04', '01-11', '01-18']],
    ['0 0 30-2 * *', '', ['01-01', '01-02', '01-30', '01-31', '02-01']],
    ['0 0 1 NOV-FEB *', '', ['01-01', '02-01', '11-01', '12-01', '01-01']],
    ['0 0 L-3 * *', '', ['01-28', '02-25', '03-28', '04-27', '05-28']],
    ['0 0 13 * +FRI', '', ['02-13', '03-13', '11-13', '08-13', '10-13']],
    ['0 0 0 1 7 * 2027-2030/3', '', ['07-01', '07-01']],
  ])('parses %s', (text, _from, wanted) => {
    expect(days(text, wanted.length)).toEqual(wanted);
  });

  it('parses hour ranges across midnight, also with a step', () => {
    expect(days('0 22-2 * * *', 6, 13)).toEqual(
      [0, 1, 2, 22, 23, 24].map((hour) => {
        return new Date(Date.UTC(2026, 0, 1, hour)).toISOString().slice(0, 13);
      }),
    );
    expect(days('0 22-4/3 * * *', 3, 13)).toEqual(['2026-01-01T01', '2026-01-01T04', '2026-01-01T22']);
  });

  it('has no ticks after its last year', () => {
    const cron = new CronExpression('0 0 0 1 1 * 2026');
    expect(cron.nextLocal(Date.UTC(2026, 0, 1))).toBeUndefined();
    expect(new CronExpression('* * * * * *').nextLocal(Date.UTC(3000, 0, 1) - 1)).toBeUndefined();
  });

  it.each([
    ['60 * * * *', 'minutes: 60 is out of range; use 0 to 59'],
    ['* * * * MOON', 'day of the week: "MOON" is not a number or a name from SUN to SAT'],
    ['*/0 * * * *', 'minutes: a step of 0 is out of range'],
    ['* * 0 * *', 'day of the month: 0 is too small'],
    ['* * * * 2#6', 'use #1 to #5'],
    ['0 0 0 1 1 * 2030-2027', 'year: 2030-2027 ends before it starts'],
    ['* * * *', '5 fields'],
  ])('explains what is wrong with %s', (text, reason) => {
    expect(() => new CronExpression(text)).toThrow(reason);
  });

  it('accepts any string or rejects it with a reason', async () => {
    const noise = fc.string({ unit: fc.constantFrom(...'0123456789*/,-#LW+ MONFRIJAN'), maxLength: 40 });
    await fc.assert(
      fc.property(noise, (text) => void read(text)),
      { numRuns: 2_000 },
    );
  });
});
