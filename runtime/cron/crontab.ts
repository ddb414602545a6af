import type { TickRules } from '../ports.js';

/** The expression of a schedule that has no ticks. Its task runs only on request. */
export const MANUAL = '@manual';

/** A crontab line as an Orrery cron expression, with its rules for daylight saving changes. */
export interface CrontabLine {
  readonly cron: string;
  readonly rules: Pick<TickRules, 'skippedTimes' | 'repeatedTimes'>;
}

/**
 * Converts a crontab line so that it runs when cron would run it. If the day-of-month or day-of-week field starts with
 * `*`, a day must match both fields; otherwise either is enough. If the minute or hour starts with `*`, the schedule
 * follows the wall clock through daylight saving changes; otherwise each scheduled time runs exactly once. Returns
 * undefined unless the line has five fields.
 */
export function readCrontabLine(line: string): CrontabLine | undefined {
  const text = line.trim();
  if (text.startsWith('@')) return { cron: text, rules: {} };
  const fields = text.split(/\s+/);
  if (fields.length !== 5) return undefined;
  const [minute, hour, day, month, weekday] = fields as [string, string, string, string, string];
  const needsBoth = (day.startsWith('*') || weekday.startsWith('*')) && day !== '*' && weekday !== '*';
  const followsWallClock = (minute.startsWith('*') || hour.startsWith('*')) && hour !== '*';
  return {
    cron: [minute, hour, day, month, needsBoth ? `+${weekday}` : weekday].join(' '),
    rules: followsWallClock ? { skippedTimes: 'skip', repeatedTimes: 'both' } : {},
  };
}
