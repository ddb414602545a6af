import { daysInMonth, dayNumberOf } from './civil-date.js';
import { CronExpression, LAST_YEAR } from './cron-expression.js';
import { CronSyntaxError } from './cron-syntax-error.js';
import { MANUAL } from './crontab.js';
import { DURATION_FORM, formatDuration, parseDurationMs } from '../parsing/duration.js';

/** One part of a schedule expression. Each part produces its own firing times. */
export type TickSource =
  /** Local times in a time zone. */
  | {
      readonly kind: 'local';
      /** The first local time after `afterMs`. Both are in milliseconds, as if the zone were UTC. */
      nextLocal(afterMs: number): number | undefined;
      /** Whether the source matches every hour of the day. */
      readonly isHourly: boolean;
    }
  /** A fixed interval, unaffected by daylight saving changes. */
  | { readonly kind: 'interval'; readonly everyMs: number }
  | { readonly kind: 'instant'; readonly atMs: number };

const LONGEST_EXPRESSION = 256;
const MOST_EXPRESSIONS = 32;
const SHORTEST_INTERVAL_MS = 1000;
const LONGEST_INTERVAL_MS = 366 * 86_400_000;

const NICKNAMES: Readonly<Record<string, string>> = Object.freeze({
  '@yearly': '0 0 1 1 *',
  '@annually': '0 0 1 1 *',
  '@monthly': '0 0 1 * *',
  '@weekly': '0 0 * * SUN',
  '@daily': '0 0 * * *',
  '@midnight': '0 0 * * *',
  '@hourly': '0 * * * *',
});

/**
 * Parses a schedule expression: a cron expression, a nickname such as `@daily`, `@every 15m`, `@at 2026-12-24T18:00`,
 * or several of these separated by `|`. `@manual` has no sources.
 * @throws CronSyntaxError
 */
export function readTickSources(text: string): readonly TickSource[] {
  if (text === MANUAL) return [];
  const expressions = text.split('|');
  if (expressions.length > MOST_EXPRESSIONS) {
    throw new CronSyntaxError(`it has ${expressions.length} expressions; at most ${MOST_EXPRESSIONS} are allowed`);
  }
  return expressions.map(readExpression);
}

function readExpression(expression: string): TickSource {
  const text = expression.trim();
  if (text.length > LONGEST_EXPRESSION) {
    throw new CronSyntaxError(`it is longer than ${LONGEST_EXPRESSION} characters`);
  }
  return text.startsWith('@') ? readWord(text) : localSource(new CronExpression(text));
}

function localSource(cron: CronExpression): TickSource {
  return { kind: 'local', nextLocal: (afterMs) => cron.nextLocal(afterMs), isHourly: cron.isHourly };
}

function readWord(text: string): TickSource {
  const [word = '', ...rest] = text.split(/\s+/);
  const argument = rest.join(' ');
  if (word === '@every') return readInterval(argument);
  if (word === '@at') return readTime(argument);
  const cron = NICKNAMES[text.toLowerCase()];
  if (cron !== undefined) return localSource(new CronExpression(cron));
  const reboot = word === '@reboot' ? '@reboot is not supported, because a cluster has no single start time; ' : '';
  throw new CronSyntaxError(
    `${reboot}use ${Object.keys(NICKNAMES).join(', ')}, "@every 15m" or "@at 2026-12-24T18:00"`,
  );
}

function readInterval(text: string): TickSource {
  const everyMs = parseDurationMs(text);
  if (everyMs === undefined) throw new CronSyntaxError(`@every takes ${DURATION_FORM}`);
  if (everyMs >= SHORTEST_INTERVAL_MS && everyMs <= LONGEST_INTERVAL_MS) return { kind: 'interval', everyMs };
  const allowed = `${formatDuration(SHORTEST_INTERVAL_MS)} to ${formatDuration(LONGEST_INTERVAL_MS)}`;
  throw new CronSyntaxError(`an interval of ${text} is out of range; use ${allowed}`);
}

const TIME = /^(\d{4})-(\d\d)-(\d\d)(?:[T ](\d\d):(\d\d)(?::(\d\d))?)?(?:(Z)|([+-])(\d\d):(\d\d))?$/;
const TIME_FORM = 'a local time such as 2026-12-24T18:00, or a time with an offset such as 2026-12-24T17:00Z';

/** Parses a local time, or a time with a UTC offset. */
function readTime(text: string): TickSource {
  const match = TIME.exec(text);
  if (match === null) throw new CronSyntaxError(`${JSON.stringify(text)} is not a valid time; write ${TIME_FORM}`);
  const [year, month, day, hour, minute, second] = match.slice(1, 7).map((part) => Number(part ?? 0)) as TimeParts;
  const isDate = month >= 1 && month <= 12 && day >= 1 && day <= daysInMonth(year, month);
  if (!isDate || year < 1970 || year > LAST_YEAR || hour > 23 || minute > 59 || second > 59) {
    throw new CronSyntaxError(`${text} is not a valid time between 1970 and ${LAST_YEAR}`);
  }
  const localMs = (((dayNumberOf({ year, month, day }) * 24 + hour) * 60 + minute) * 60 + second) * 1000;
  const [, , , , , , , utc, sign, hours, minutes] = match;
  if (utc === undefined && sign === undefined) {
    return { kind: 'local', nextLocal: (afterMs) => (localMs > afterMs ? localMs : undefined), isHourly: false };
  }
  const offsetMs = (Number(hours ?? 0) * 60 + Number(minutes ?? 0)) * 60_000;
  return { kind: 'instant', atMs: localMs - (sign === '-' ? -offsetMs : offsetMs) };
}

type TimeParts = [year: number, month: number, day: number, hour: number, minute: number, second: number];
