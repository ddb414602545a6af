import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createCalendar } from '../node/calendar.js';
import { readCrontabLine } from './crontab.js';

const calendar = createCalendar();
const HOUR_MS = 3_600_000;

const field = (min: number, max: number): fc.Arbitrary<string> =>
  fc.oneof(fc.constantFrom('*', '*/2', '*/3'), fc.integer({ min, max }).map(String));

/** Whether a day field matches, according to the cron manual. */
function isDay(field: string, value: number, first: number): boolean {
  if (field === '*') return true;
  return field.startsWith('*/') ? (value - first) % Number(field.slice(2)) === 0 : Number(field) === value;
}

test('a crontab line is due on the same days as in cron', async () => {
  await fc.assert(
    fc.property(field(1, 28), field(0, 6), fc.nat(1_000), (day, weekday, since) => {
      const line = readCrontabLine(`0 12 ${day} * ${weekday}`)!;
      const fromMs = Date.UTC(2026, 0, 1) + since * 24 * HOUR_MS;
      for (let noonMs = fromMs + 12 * HOUR_MS; noonMs < fromMs + 40 * 24 * HOUR_MS; noonMs += 24 * HOUR_MS) {
        const date = new Date(noonMs);
        const found = [isDay(day, date.getUTCDate(), 1), isDay(weekday, date.getUTCDay(), 0)];
        const needsBoth = day.startsWith('*') || weekday.startsWith('*');
        const isDue = needsBoth ? !found.includes(false) : found.includes(true);
        expect(calendar.nextTick(line.cron, 'UTC', noonMs - 1, line.rules) === noonMs, date.toISOString()).toBe(isDue);
      }
    }),
  );
});

test('a line with wildcard minutes follows the wall clock through daylight saving, and other lines run each time once', () => {
  const ticks = (text: string, from: string): number => {
    const { cron, rules } = readCrontabLine(text)!;
    let count = 0;
    const untilMs = Date.parse(from) + 6 * HOUR_MS;
    for (let atMs: number | undefined = Date.parse(from); atMs !== undefined && atMs < untilMs; count++) {
      atMs = calendar.nextTick(cron, 'Europe/Berlin', atMs, rules);
    }
    return count - 1;
  };
  const [spring, autumn] = ['2026-03-28T23:00Z', '2026-10-24T22:00Z'];
  expect([ticks('*/30 2 * * *', spring), ticks('*/30 2 * * *', autumn)]).toEqual([0, 4]);
  expect([ticks('0,30 2 * * *', spring), ticks('0,30 2 * * *', autumn)]).toEqual([1, 2]);
});

test('any string is read as five fields or an @ macro, or is rejected', async () => {
  await fc.assert(
    fc.property(fc.string({ maxLength: 30 }), (text) => {
      const line = readCrontabLine(text);
      if (line === undefined) expect(text.trim().split(/\s+/)).not.toHaveLength(5);
      else expect(line.cron.startsWith('@') || line.cron.split(' ').length === 5).toBe(true);
    }),
  );
});
