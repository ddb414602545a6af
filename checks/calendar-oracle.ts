// `npm run tool -- calendar` compares the cron calendar with a brute-force scan of every minute. It covers the time around each
// UTC offset change from 2024 to 2030, in every time zone. The test in this folder checks a random sample of those
// changes.
import * as fc from 'fast-check';
import { createCalendar } from '../runtime/node/calendar.js';
import { drawExpression, drawRules, walkTicks, walkZone } from '../runtime/node/walked-calendar.fixture.js';
import type { Calendar, TickRules } from '../runtime/ports.js';
import { pathToFileURL } from 'node:url';

const DAY_MS = 86_400_000;
const MINUTE_MS = 60_000;
const HALF_HOUR_MS = 30 * MINUTE_MS;
const FROM = '2024-01-01T00:00Z';
const DAYS = 7 * 365 + 2;
/** Number of random cron expressions to try at each offset change. */
const EXPRESSIONS_PER_CHANGE = 25;

/** A UTC day during which a time zone's offset changes. */
export interface ZoneChange {
  readonly timeZone: string;
  readonly day: string;
}

/** Finds a time zone's offset changes by comparing its offset at the start of each day. */
export function changesOf(timeZone: string): readonly ZoneChange[] {
  const mornings = walkZone(timeZone, FROM, DAYS, DAY_MS);
  const offsets = mornings.map(({ instantMs, localMs }) => localMs - instantMs);
  return mornings
    .filter((_, index) => index > 0 && offsets[index] !== offsets[index - 1])
    .map(({ instantMs }) => ({ timeZone, day: new Date(instantMs - DAY_MS).toISOString() }));
}

/**
 * Returns the offset changes of each distinct time zone. Most zones share their rules with another zone, and such
 * duplicates are skipped.
 */
function differentZones(): readonly (readonly ZoneChange[])[] {
  const found = new Map<string, readonly ZoneChange[]>();
  for (const timeZone of Intl.supportedValuesOf('timeZone')) {
    const changes = changesOf(timeZone);
    const shown = changes.flatMap(({ day }) => walkZone(timeZone, day, 1, HALF_HOUR_MS));
    const offsets = shown.map(({ instantMs, localMs }) => localMs - instantMs);
    if (changes.length > 0) found.set([...changes.map(({ day }) => day), ...offsets].join(), changes);
  }
  return [...found.values()];
}

/**
 * Describes the first difference between the calendar and the brute-force scan around an offset change. Returns
 * undefined if the two agree.
 */
export async function findDifference(
  calendar: Calendar,
  { timeZone, day }: ZoneChange,
  seed: number,
): Promise<string | undefined> {
  const from = new Date(Date.parse(day) - DAY_MS).toISOString();
  const moments = walkZone(timeZone, from, 3, MINUTE_MS);
  const [first, last] = [moments[0]!.instantMs, moments.at(-1)!.instantMs];
  const drawn = await fc.sample(fc.tuple(drawExpression(false), drawRules), { seed, numRuns: EXPRESSIONS_PER_CHANGE });
  for (const [expression, rules] of drawn) {
    const walked = walkTicks(expression, moments, MINUTE_MS, rules);
    const found = ticksOf(calendar, expression.text, timeZone, rules, first - 1, last);
    const index = walked.findIndex((tickMs, n) => tickMs !== found[n]);
    if (index < 0 && walked.length === found.length) continue;
    const [wanted, got] = [walked, found].map((ticks) => ticks[index < 0 ? walked.length : index]);
    return `${expression.text} in ${timeZone} with ${JSON.stringify(rules)}: the scan found ${formatTick(wanted)}, the calendar returned ${formatTick(got)}`;
  }
  return undefined;
}

function ticksOf(
  calendar: Calendar,
  cron: string,
  timeZone: string,
  rules: TickRules,
  afterMs: number,
  lastMs: number,
): readonly number[] {
  const found: number[] = [];
  let atMs = calendar.nextTick(cron, timeZone, afterMs, rules);
  while (atMs !== undefined && atMs <= lastMs) {
    found.push(atMs);
    atMs = calendar.nextTick(cron, timeZone, atMs, rules);
  }
  return found;
}

function formatTick(tickMs: number | undefined): string {
  return tickMs === undefined ? 'none' : new Date(tickMs).toISOString();
}

async function checkAllZones(): Promise<void> {
  const calendar = createCalendar();
  const zones = differentZones();
  const changes = zones.flat();
  const found = await Array.fromAsync(changes, (change, index) => findDifference(calendar, change, index));
  const differences = found.filter((difference) => difference !== undefined);
  for (const difference of differences) console.log(difference);
  console.log(
    `zone data ${calendar.zoneDataVersion}: ${zones.length} zones, ${changes.length} changes, ` +
      `${changes.length * EXPRESSIONS_PER_CHANGE} expressions, ${differences.length} differences`,
  );
  process.exitCode = differences.length === 0 ? 0 : 1;
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) await checkAllZones();
