import { LAST_YEAR } from '../cron/cron-expression.js';
import { CronSyntaxError } from '../cron/cron-syntax-error.js';
import { MANUAL } from '../cron/crontab.js';
import { DaySet } from '../cron/day-set.js';
import { readTickSources, type TickSource } from '../cron/tick-sources.js';
import type { Calendar, TickRules } from '../ports.js';
import { ZoneClock } from './zone-clock.js';
import { nextInZone } from './zone-ticks.js';

/** The size of the cache of parsed expressions. */
const EXPRESSIONS_KEPT = 16_384;
/**
 * The size of the time zone cache. There are only about 600 zones, but their names are case-insensitive, so the cache
 * needs a limit.
 */
const ZONES_KEPT = 1024;
const END_MS = Date.UTC(LAST_YEAR + 1, 0, 1);
const LONGEST_QUOTE = 80;
/**
 * Bounds the search for the next firing time. If `onlyDays` or `exceptDays` rule out this many matching days in a row,
 * the schedule is treated as never firing again.
 */
const DAYS_WITHOUT_TICK = 3_000;
const NO_RULES: TickRules = Object.freeze({});

/**
 * Creates a calendar that evaluates schedule expressions in IANA time zones, using Node's time zone data. `TickRules`
 * controls what happens to times that daylight saving changes skip or repeat.
 */
export function createCalendar(): Calendar {
  const expressions = new Map<string, readonly TickSource[]>();
  const zones = new Map<string, ZoneClock>();
  const days = new WeakMap<TickRules, DayFilter>();
  const sourcesOf = (text: string): readonly TickSource[] =>
    recall(expressions, text, EXPRESSIONS_KEPT, readTickSources);
  const zoneOf = (name: string): ZoneClock => recall(zones, name, ZONES_KEPT, (timeZone) => new ZoneClock(timeZone));
  const filterOf = (rules: TickRules): DayFilter => {
    const filter = days.get(rules) ?? readDays(rules);
    days.set(rules, filter);
    return filter;
  };
  const nextTick: Calendar['nextTick'] = (cron, timeZone, afterWallMs, rules = NO_RULES) => {
    if (rules.isDisabled === true) return undefined;
    const zone = zoneOf(timeZone);
    const sources = sourcesOf(cron);
    if (rules.onlyDays === undefined && rules.exceptDays === undefined) {
      return nextOfAll(sources, zone, afterWallMs, rules);
    }
    const isAllowed = filterOf(rules);
    let tickMs = nextOfAll(sources, zone, afterWallMs, rules);
    for (let days = 0; tickMs !== undefined && days < DAYS_WITHOUT_TICK; days++) {
      if (isAllowed(zone.dayAt(tickMs))) return tickMs;
      tickMs = nextOfAll(sources, zone, zone.nextDayAt(tickMs) - 1, rules);
    }
    return undefined;
  };
  const findFault: Calendar['findFault'] = (cron, timeZone, rules) =>
    validateZone(timeZone, zoneOf) ??
    validateExpression(cron, sourcesOf) ??
    (rules === undefined ? undefined : validateRules(cron, timeZone, rules, nextTick));
  return { zoneDataVersion: process.versions['tz'] ?? 'unknown', nextTick, findFault };
}

/** Returns the cached value for a key, or creates it. The oldest entry is evicted first. */
function recall<V>(kept: Map<string, V>, key: string, most: number, make: (key: string) => V): V {
  const known = kept.get(key);
  if (known !== undefined) return known;
  const made = make(key);
  kept.set(key, made);
  if (kept.size > most) kept.delete(kept.keys().next().value as string);
  return made;
}

type DayFilter = (dayNumber: number) => boolean;

function readDays({ onlyDays, exceptDays = [] }: TickRules): DayFilter {
  const only = onlyDays === undefined ? undefined : new DaySet(onlyDays);
  const except = new DaySet(exceptDays);
  return (day) => (only?.has(day) ?? true) && !except.has(day);
}

/** Returns the schedule's next firing time after an instant, ignoring `onlyDays` and `exceptDays`. */
function nextOfAll(
  sources: readonly TickSource[],
  zone: ZoneClock,
  afterWallMs: number,
  rules: TickRules,
): number | undefined {
  const { startMs = -Infinity } = rules;
  const endMs = Math.min(rules.endMs ?? Infinity, END_MS - 1);
  const afterMs = Math.max(afterWallMs, startMs - 1);
  if (afterMs >= endMs) return undefined;
  let firstMs = Infinity;
  for (const source of sources) firstMs = Math.min(firstMs, nextOf(source, zone, afterMs, rules) ?? Infinity);
  return firstMs <= endMs ? firstMs : undefined;
}

function nextOf(source: TickSource, zone: ZoneClock, afterMs: number, rules: TickRules): number | undefined {
  switch (source.kind) {
    case 'local':
      return nextInZone(source, zone, afterMs, rules);
    case 'interval': {
      const { startMs = 0 } = rules;
      return startMs + (Math.floor((afterMs - startMs) / source.everyMs) + 1) * source.everyMs;
    }
    case 'instant':
      return source.atMs > afterMs ? source.atMs : undefined;
  }
}

let zoneNames: ReadonlySet<string> | undefined;

/** Lacks aliases and other spellings, which are valid too. */
function listedZones(): ReadonlySet<string> {
  return (zoneNames ??= new Set(Intl.supportedValuesOf('timeZone')));
}

function validateZone(timeZone: string, zoneOf: (name: string) => ZoneClock): string | undefined {
  // The first clock of a process takes 20 ms to create, and a command that only validates a schedule needs none.
  if (timeZone === 'UTC' || listedZones().has(timeZone)) return undefined;
  try {
    zoneOf(timeZone);
    return undefined;
  } catch {
    return `unknown time zone ${JSON.stringify(timeZone)}; use an IANA name such as Europe/Berlin or UTC`;
  }
}

function validateExpression(text: string, sourcesOf: (text: string) => readonly TickSource[]): string | undefined {
  const quoted = JSON.stringify(text.length > LONGEST_QUOTE ? `${text.slice(0, LONGEST_QUOTE)}...` : text);
  const isSilent = (source: TickSource): boolean => source.kind === 'local' && source.nextLocal(-1) === undefined;
  return describeError(`cron expression ${quoted}`, () =>
    sourcesOf(text).some(isSilent) ? 'names a date that never occurs' : undefined,
  );
}

function validateRules(
  cron: string,
  timeZone: string,
  rules: TickRules,
  nextTick: Calendar['nextTick'],
): string | undefined {
  const { startMs = 0, endMs = Infinity } = rules;
  if (endMs < startMs) return 'the schedule ends before it starts';
  // A disabled schedule must be valid too, so that it can be enabled later.
  return describeError('the schedule', () =>
    nextTick(cron, timeZone, -1, { ...rules, isDisabled: false }) === undefined && cron !== MANUAL
      ? 'has no tick on any of its days'
      : undefined,
  );
}

function describeError(what: string, find: () => string | undefined): string | undefined {
  try {
    const fault = find();
    return fault === undefined ? undefined : `${what} ${fault}`;
  } catch (error) {
    if (!(error instanceof CronSyntaxError)) throw error;
    return `${what} cannot be read: ${error.message}`;
  }
}
