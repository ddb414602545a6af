import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { TickRules } from '../ports.js';
import { createCalendar } from './calendar.js';
import { drawExpression, drawRules, walkTicks, walkZone } from './walked-calendar.fixture.js';

const calendar = createCalendar();

function ticks(cron: string, zone: string, from: string, count: number): string[] {
  const found: string[] = [];
  let at = Date.parse(from);
  while (found.length < count) {
    const next = calendar.nextTick(cron, zone, at);
    if (next === undefined) break;
    expect(next).toBeGreaterThan(at);
    found.push(new Date(next).toISOString().replace('.000Z', 'Z'));
    at = next;
  }
  return found;
}

async function compareWithWalk(zone: string, from: string, days: number, stepMs: number): Promise<void> {
  const moments = walkZone(zone, from, days, stepMs);
  const [first, last] = [moments[0], moments.at(-1)].map((moment) => moment?.instantMs ?? 0) as [number, number];
  const expression = drawExpression(stepMs < 60_000);
  const instants = fc.array(fc.integer({ min: first, max: last }), { maxLength: 5 });
  await fc.assert(
    fc.property(expression, drawRules, instants, (drawn, rules, instants) => {
      const walked = walkTicks(drawn, moments, stepMs, rules);
      const asked = [first - 1, ...instants, ...walked.slice(0, 50)];
      const found = asked.map((afterMs) => calendar.nextTick(drawn.text, zone, afterMs, rules) ?? Infinity);
      const wanted = asked.map((afterMs) => walked.find((tickMs) => tickMs > afterMs));
      // The brute-force search covers a limited period, so later ticks cannot be compared.
      expect(found.map((tickMs) => (tickMs > last ? undefined : tickMs))).toEqual(wanted);
    }),
    { numRuns: 100 },
  );
}

describe('the calendar', () => {
  it('reports its time zone data version', () => expect(calendar.zoneDataVersion).toBe(process.versions['tz']));

  it('treats the first of six fields as seconds', () => {
    expect(ticks('*/20 * * * * *', 'UTC', '2026-01-01T00:00:05Z', 3)).toEqual([
      '2026-01-01T00:00:20Z',
      '2026-01-01T00:00:40Z',
      '2026-01-01T00:01:00Z',
    ]);
  });

  it('counts steps from their start value', () => {
    expect(ticks('3/25 * * * * *', 'UTC', '2026-01-01T00:00:00Z', 4)).toEqual([
      '2026-01-01T00:00:03Z',
      '2026-01-01T00:00:28Z',
      '2026-01-01T00:00:53Z',
      '2026-01-01T00:01:03Z',
    ]);
  });

  it('fires at the end of the gap when clocks go forward, and once when they go back', () => {
    expect(ticks('30 2 * * *', 'America/New_York', '2025-03-08T12:00:00Z', 2)).toEqual([
      '2025-03-09T07:00:00Z',
      '2025-03-10T06:30:00Z',
    ]);
    expect(ticks('30 1 * * *', 'America/New_York', '2025-11-01T12:00:00Z', 2)).toEqual([
      '2025-11-02T05:30:00Z',
      '2025-11-03T06:30:00Z',
    ]);
  });

  it.each<[cron: string, zone: string, from: string, ...found: string[]]>([
    [
      '0 1-4 * * *',
      'America/New_York',
      '2026-03-08T05:30Z',
      '2026-03-08T06:00Z',
      '2026-03-08T07:00Z',
      '2026-03-08T08:00Z',
    ],
    ['30 */2 * * *', 'Europe/Berlin', '2026-03-29T00:00Z', '2026-03-29T01:00Z', '2026-03-29T02:30Z'],
    ['0 1,13 * * *', 'America/New_York', '2026-11-01T04:00Z', '2026-11-01T05:00Z', '2026-11-01T18:00Z'],
    ['*/20 2 * * *', 'America/New_York', '2026-03-08T05:00Z', '2026-03-08T07:00Z', '2026-03-09T06:00Z'],
    ['0 0 * * *', 'Africa/Cairo', '2026-04-23T12:00Z', '2026-04-23T22:00Z', '2026-04-24T21:00Z'],
    ['0 9 30 12 *', 'Pacific/Apia', '2011-12-01T00:00Z', '2011-12-30T10:00Z', '2012-12-29T19:00Z'],
    ['15 2 * * *', 'Australia/Lord_Howe', '2026-10-03T00:00Z', '2026-10-03T15:30Z', '2026-10-04T15:15Z'],
  ])('finds the ticks of "%s" in %s around a clock change', (cron, zone, from, ...found) => {
    const wanted = found.map((time) => time.replace('Z', ':00Z'));
    expect(ticks(cron, zone, from, found.length)).toEqual(wanted);
  });

  it('keeps an hourly schedule firing through a repeated hour', () => {
    expect(ticks('30 * * * *', 'Europe/Berlin', '2026-10-24T23:00:00Z', 4)).toEqual([
      '2026-10-24T23:30:00Z',
      '2026-10-25T00:30:00Z',
      '2026-10-25T01:30:00Z',
      '2026-10-25T02:30:00Z',
    ]);
  });

  it.each([
    ['America/New_York', '2026-03-07', '2026-10-31'],
    ['Europe/Berlin', '2026-03-28', '2026-10-24'],
    ['Europe/Dublin', '2026-03-28', '2026-10-24'],
    ['Antarctica/Troll', '2026-03-28', '2026-10-24'],
    ['Australia/Lord_Howe', '2026-04-04', '2026-10-03'],
    ['America/Santiago', '2026-04-04', '2026-09-05'],
    ['America/Asuncion', '2024-03-23', '2023-09-30'],
    ['America/Nuuk', '2026-03-28', '2026-10-24'],
    ['Asia/Beirut', '2026-03-28', '2026-10-24'],
    ['Africa/Cairo', '2026-04-23', '2026-10-29'],
    ['Pacific/Apia', '2011-12-29', '2011-03-31'],
  ])('agrees with a minute-by-minute search in %s', async (zone, ...days) => {
    for (const day of days) await compareWithWalk(zone, day, 3, 60_000);
  });

  it.each([
    ['America/New_York', '2026-03-08T06:30Z', '2026-11-01T05:30Z'],
    ['Australia/Lord_Howe', '2026-04-04T14:00Z', '2026-10-03T15:00Z'],
  ])('agrees with a second-by-second search in %s', async (zone, ...starts) => {
    for (const start of starts) await compareWithWalk(zone, start, 1 / 12, 1000);
  });

  it.each<[what: string, cron: string, rules: TickRules, from: string, ...found: string[]]>([
    [
      'an interval, from its start',
      '@every 90m',
      { startMs: Date.parse('2026-01-01T06:00Z') },
      '2026-01-01',
      '06:00',
      '07:30',
    ],
    ['an interval, from 1970', '@every 25m', {}, '2026-01-01', '00:15', '00:40'],
    ['times', '@at 2026-01-01T12:00 | @at 2026-01-01T11:30+01:00', {}, '2026-01-01', '10:30', '11:00'],
    ['several expressions', '0 9 * * * | 30 8 * * *', {}, '2026-01-01', '07:30', '08:00'],
    ['an end', '@hourly', { endMs: Date.parse('2026-01-01T02:00Z') }, '2026-01-01', '01:00', '02:00'],
    ['days', '@hourly', { onlyDays: ['THU-FRI'], exceptDays: ['01-01'] }, '2026-01-01', '23:00', '00:00'],
  ])('supports %s', (_what, cron, rules, from, ...found) => {
    let atMs = Date.parse(from);
    for (const time of found) {
      atMs = calendar.nextTick(cron, 'Europe/Berlin', atMs, rules)!;
      expect(new Date(atMs).toISOString().slice(11, 16)).toBe(time);
    }
    if (rules.endMs !== undefined) expect(calendar.nextTick(cron, 'Europe/Berlin', atMs, rules)).toBeUndefined();
  });

  it('has no ticks from the year 3000 on', () => {
    for (const cron of ['@every 1s', '* * * * * *', '@daily']) {
      expect(calendar.nextTick(cron, 'UTC', Date.UTC(3000, 0, 1), { endMs: Infinity })).toBeUndefined();
    }
  });

  it('finds a leap day that is eight years away', () => {
    expect(ticks('0 0 29 2 *', 'UTC', '2096-03-01T00:00:00Z', 1)).toEqual(['2104-02-29T00:00:00Z']);
  });

  it.each([
    ['0 0 31 2 *', 'UTC', 'never occurs'],
    ['61 * * * *', 'UTC', 'cannot be read'],
    ['* * * *', 'UTC', '5 fields'],
    ['* * * * * * 2030 1', 'UTC', '5 fields'],
    ['? * * * *', 'UTC', 'Quartz expression'],
    [`${'1,'.repeat(200)}1 * * * *`, 'UTC', 'longer than'],
    ['* * * * *', 'Mars/Olympus', 'unknown time zone "Mars/Olympus"'],
  ])('explains why %s in %s is invalid', (cron, zone, reason) => {
    expect(calendar.findFault(cron, zone)).toContain(reason);
  });

  it('accepts a valid expression', () => {
    for (const zone of ['Europe/Berlin', 'europe/berlin', 'US/Eastern', 'UTC'])
      expect(calendar.findFault('0 30 9 * * MON-FRI', zone)).toBeUndefined();
  });
});
