import { assert } from '../../../runtime/assert.js';
import { CronSyntaxError } from '../../../runtime/cron/cron-syntax-error.js';
import { readCrontabLine } from '../../../runtime/cron/crontab.js';
import { readTickSources } from '../../../runtime/cron/tick-sources.js';

/** The fields of a schedule that is due when cron would run the job. Undefined if cron never runs it by the clock. */
export type Times =
  | { readonly crontab: string; readonly skippedTimes?: 'after'; readonly repeatedTimes?: 'first' }
  | undefined;

/** The number of values of each field. */
const SIZES = [60, 24, 31, 12, 7] as const;
const WEEKDAYS = 'sunday monday tuesday wednesday thursday friday saturday'.split(' ');
const MONTHS = 'january february march april may june july august september october november december'.split(' ');
const NICKNAME = /^@(yearly|annually|monthly|weekly|daily|midnight|hourly)$/i;
const ITEM = /^(?:(\d+|[a-z]+)|(?:\*|(\d+|[a-z]+)-(\d+|[a-z]+))(?:\/(\d+))?)$/i;

/** Throws CronSyntaxError for times that cron rejects, even if Orrery's own `cron` syntax accepts them. */
export function convertTimes(times: string, note: (message: string) => void): Times {
  if (times === '@reboot') {
    note('a cluster has no boot time, so this @reboot job is a manual task; run it with "orrery schedule run"');
    return undefined;
  }
  if (times.startsWith('@') && !NICKNAME.test(times))
    throw new CronSyntaxError(`${times} is not one of cron's nicknames; use one such as @hourly or @daily`);
  const fields = times.startsWith('@')
    ? [times]
    : times.split(/[ \t]+/).map((field, index) =>
        field
          .split(',')
          .map((item) => convertItem(item, index, note))
          .join(),
      );
  const crontab = fields.join(' ');
  const [source] = readTickSources(readCrontabLine(crontab)!.cron);
  assert(source?.kind === 'local', 'time fields and nicknames are local times');
  if (source.nextLocal(-1) === undefined) {
    note('this date never occurs, so the job is a manual task');
    return undefined;
  }
  // Cron adjusts a job for daylight saving unless it has a star, even if the job lists every hour.
  const listsEveryHour = source.isHourly && fields.slice(0, 2).every((field) => /^\d/.test(field));
  return listsEveryHour ? { crontab, skippedTimes: 'after', repeatedTimes: 'first' } : { crontab };
}

function convertItem(written: string, index: number, note: (message: string) => void): string {
  if (written.includes('~'))
    throw new CronSyntaxError(`"${written}" picks a random value; write a fixed one, and give the task a "jitter"`);
  const match = ITEM.exec(written);
  if (match === null)
    throw new CronSyntaxError(`"${written}" is not a value, a range or a star; a step needs a range, as in 5-59/10`);
  const [, single, from, to, step] = match;
  const [, first, last] = [single, from, to].map((value) => (value === undefined ? 0 : numberOf(value, index)));
  if (first! > last!)
    throw new CronSyntaxError(`cron matches nothing for the backward range "${written}"; split it in two`);
  const item = written.replace(/[a-z]+/gi, (name) => name.slice(0, 3));
  const size = SIZES[index]!;
  if (Number(step ?? 1) <= size) return item;
  note(`"${written}" matches only its first value, as under cron; for a longer interval, use "every"`);
  return item.replace(/\d+$/, String(size));
}

function numberOf(value: string, index: number): number {
  if (/^\d/.test(value)) return Number(value);
  const names = index === 3 ? ['', ...MONTHS] : index === 4 ? WEEKDAYS : [];
  const number = value.length < 3 ? -1 : names.findIndex((name) => name.startsWith(value.toLowerCase()));
  if (number >= 0) return number;
  throw new CronSyntaxError(`"${value}" is not valid in time field ${index + 1}; a job starts with five time fields`);
}
