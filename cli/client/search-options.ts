import { InvalidArgumentError, type Command } from 'commander';
import { calendarTimeMs, durationMs } from '../../terminal/option-values.js';
import { addAttribute } from './attributes.js';

/** Parses a time, or a duration before now, into epoch milliseconds. */
export function pastTimeMs(text: string): number {
  try {
    return Math.max(0, /^\d+[a-z]/.test(text) ? Date.now() - durationMs(text) : calendarTimeMs(text));
  } catch {
    throw new InvalidArgumentError('Expected a time such as 2026-01-31T08:00Z, or 7d for seven days ago.');
  }
}

export function addSearchOptions(command: Command): Command {
  return addRangeOptions(command)
    .option('--key <key>', 'only runs with this dedupe key')
    .option('--error <part>', "only runs whose last attempt's error contains this string")
    .option('--attribute <name=value>', 'only runs with this attribute (repeatable)', addAttribute);
}

export function addRangeOptions(command: Command): Command {
  return command
    .option('--since <time>', 'only runs that ended at or after this time, or within a duration such as 7d', pastTimeMs)
    .option('--until <time>', 'only runs that ended before this time, or longer ago than this duration', pastTimeMs)
    .option('--name <part>', 'only tasks whose id contains this string');
}
