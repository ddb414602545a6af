import { InvalidArgumentError } from 'commander';
import { parseDurationMs } from '../runtime/parsing/duration.js';

/** Parses a duration with a unit, such as `90s` or `1h30m`, into milliseconds. */
export function durationMs(text: string): number {
  const parsedMs = parseDurationMs(text) ?? 0;
  if (parsedMs > 0) return parsedMs;
  throw new InvalidArgumentError('Expected a whole number with a unit, such as 90s, 10m or 1h30m.');
}

/** Parses an ISO date or time into milliseconds since the Unix epoch. A date alone means midnight UTC. */
export function calendarTimeMs(text: string): number {
  const timeMs = Date.parse(text);
  // Date.parse alone is too lenient: it reads "night 1" as a day in 2001, and 31 April as 1 May.
  const day = text.slice(0, 10);
  const isDay = day.length === 10 && String(new Date(day).toJSON()).startsWith(day);
  // It also reads a time without an offset as local time, which may differ from the schedule's or the node's time zone.
  const isUnambiguous = text === day || /:\d\d(\.\d+)?(Z|[+-]\d\d:?\d\d)$/.test(text);
  if (!Number.isNaN(timeMs) && isDay && isUnambiguous) return timeMs;
  throw new InvalidArgumentError('Expected a time such as 2026-03-28T12:00Z, with Z or an offset such as +01:00.');
}

/** Returns a parser for an integer option in a range. Commander adds the option's name to the error. */
export function wholeNumber(least: number, most: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (/^\d{1,15}$/.test(text) && value >= least && value <= most) return value;
    throw new InvalidArgumentError(`Expected a whole number from ${least} to ${most}.`);
  };
}
