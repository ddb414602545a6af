import { CronSyntaxError } from '../../runtime/cron/cron-syntax-error.js';
import { DaySet } from '../../runtime/cron/day-set.js';
import { formatDuration } from '../../runtime/parsing/duration.js';
import type { Calendar, TickRules } from '../../runtime/ports.js';
import { MANUAL, readCrontabLine, type CrontabLine } from '../../runtime/cron/crontab.js';
import { fieldValues, fileNames } from '../model/field-spec.js';
import { FIELDS } from '../model/fields.js';
import { LIMITS } from '../model/limits.js';
import {
  cronSchedule,
  REPEATED_TIMES,
  SKIPPED_TIMES,
  validateZoneName,
  type CronSchedule,
  type Schedule,
} from '../model/task.js';
import { describe, scalarOf, type Field, type FieldReader, type Fields } from './field-reader.js';

/** A schedule has exactly one of these fields. */
export const SCHEDULE_KINDS = ['delay', 'at', 'every', 'cron', 'crontab'] as const;
const RULE_FIELDS = ['start', 'end', 'only', 'except', 'skippedTimes', 'repeatedTimes'] as const;
export const SCHEDULE_FIELDS = [...SCHEDULE_KINDS, ...fileNames(FIELDS.cron), ...RULE_FIELDS] as const;
export const SCHEDULE_FORM =
  'now, manual, { delay: 5s }, { at: 2026-12-24T18:00 }, { every: 15m } or { cron: "30 2 * * *" }';

/** The named sets of days that a definitions file declares under `days`. */
export type NamedDays = ReadonlyMap<string, readonly string[]>;

export interface ScheduleContext {
  readonly reader: FieldReader;
  readonly calendar: Calendar;
  readonly namedDays: NamedDays;
}

export function readSchedule(context: ScheduleContext, schedule: Field): Schedule {
  const { reader } = context;
  if (scalarOf(schedule) === 'manual') return cronSchedule(MANUAL, fieldValues(FIELDS.cron), {});
  if (schedule.node.kind !== 'map') {
    if (scalarOf(schedule) !== 'now')
      reader.report(schedule, `${describe(schedule.node)} is not a schedule; write ${SCHEDULE_FORM}`);
    return { kind: 'now' };
  }
  const fields = reader.map(schedule, SCHEDULE_FIELDS);
  const kinds = SCHEDULE_KINDS.filter((kind) => fields.has(kind));
  if (kinds.length !== 1) {
    const found = kinds.length === 0 ? 'none; add one' : `${kinds.join(' and ')}; keep one`;
    reader.report(schedule, `needs exactly one of ${SCHEDULE_KINDS.join(', ')}, found ${found}`);
    return { kind: 'now' };
  }
  if (!fields.has('delay')) return readTicks(context, fields);
  for (const [name, field] of fields) {
    if (name !== 'delay') reader.report(field, 'cannot be combined with "delay"; remove it');
  }
  return { kind: 'delay', ...reader.scalars(FIELDS.delay, fields) };
}

export function withEnabled(reader: FieldReader, enabled: Field | undefined, schedule: Schedule): Schedule {
  if (enabled === undefined || reader.boolean(enabled) !== false) return schedule;
  if (schedule.kind === 'cron') return { ...schedule, rules: { ...schedule.rules, isDisabled: true } };
  reader.report(
    enabled,
    'cannot disable a one-off task; to store the task without running it, write "schedule: manual"',
  );
  return schedule;
}

function readTicks(context: ScheduleContext, fields: Fields): CronSchedule {
  const { reader, calendar } = context;
  const values = reader.scalars(FIELDS.cron, fields);
  const { timeZone } = values;
  const { cron, rules: crontabRules } = readExpression(reader, fields);
  // Times and days depend on the time zone, so stop here: an unknown zone would cause follow-on errors.
  if (!checkExpression(reader, fields, cron, timeZone, calendar)) return cronSchedule(cron, values, {});
  const rules = { ...crontabRules, ...readRules(context, fields, timeZone) };
  const field = fields.get('only') ?? fields.get('except') ?? fields.get('end') ?? fields.get('start');
  const error = field && Object.keys(rules).length > 0 ? calendar.findFault(cron, timeZone, rules) : undefined;
  if (field && error !== undefined) reader.report(field, error);
  return cronSchedule(cron, values, rules);
}

/** Converts any kind of recurring schedule to one schedule expression. The expression is '' after an error. */
function readExpression(reader: FieldReader, fields: Fields): CrontabLine {
  const { every, at, crontab, cron } = Object.fromEntries(fields);
  if (every !== undefined) {
    const everyMs = reader.durationMs(every, LIMITS.intervalMsMin, LIMITS.intervalMs);
    return { cron: everyMs === undefined ? '' : `@every ${formatDuration(everyMs)}`, rules: {} };
  }
  if (at !== undefined) {
    const times = reader.strings(at, 'write a time, such as 2026-12-24T18:00');
    return { cron: times.map((time) => `@at ${time}`).join(' | '), rules: {} };
  }
  if (crontab !== undefined) return readCrontab(reader, crontab) ?? { cron: '', rules: {} };
  return { cron: reader.strings(cron!, 'write an expression, such as "30 2 * * *"').join(' | '), rules: {} };
}

function readCrontab(reader: FieldReader, field: Field): CrontabLine | undefined {
  const [first, ...others] = reader.strings(field, 'write the five time fields of the line');
  if (others.length > 0)
    reader.report(field, 'takes only one line; for several, use a list under "cron" or separate tasks');
  if (first === undefined) return undefined;
  const line = readCrontabLine(first);
  if (line === undefined)
    reader.report(field, 'must be the five time fields of a crontab line; put the command under "run"');
  return line;
}

/**
 * Returns false if the cron expression or the time zone is invalid. To decide which of the two fields gets the error,
 * the expression is checked again in UTC.
 */
function checkExpression(reader: FieldReader, fields: Fields, cron: string, zone: string, calendar: Calendar): boolean {
  const inZone = cron === '' ? undefined : (validateZoneName(zone) ?? calendar.findFault(cron, zone));
  if (inZone === undefined) return true;
  const inUtc = calendar.findFault(cron, 'UTC');
  if (inUtc !== undefined) reader.report(fields.get(SCHEDULE_KINDS.find((kind) => fields.has(kind))!)!, inUtc);
  if (inZone !== inUtc) reader.report(fields.get('timeZone')!, inZone);
  return false;
}

function readRules(context: ScheduleContext, fields: Fields, timeZone: string): TickRules {
  const { reader, namedDays } = context;
  const startMs = readTime(context, fields.get('start'), timeZone, false);
  const endMs = readTime(context, fields.get('end'), timeZone, true);
  const onlyDays = readDays(reader, fields.get('only'), namedDays);
  const exceptDays = readDays(reader, fields.get('except'), namedDays);
  const [skipped, repeated] = [fields.get('skippedTimes'), fields.get('repeatedTimes')];
  return {
    ...(startMs === undefined ? {} : { startMs }),
    ...(endMs === undefined ? {} : { endMs }),
    ...(onlyDays === undefined ? {} : { onlyDays }),
    ...(exceptDays === undefined ? {} : { exceptDays }),
    ...(skipped === undefined ? {} : { skippedTimes: reader.oneOf(skipped, SKIPPED_TIMES) ?? 'after' }),
    ...(repeated === undefined ? {} : { repeatedTimes: reader.oneOf(repeated, REPEATED_TIMES) ?? 'first' }),
  };
}

/** Reads a local time in `zone`. A date alone means the start of that day, or its last millisecond if `isEnd`. */
function readTime(
  context: ScheduleContext,
  field: Field | undefined,
  zone: string,
  isEnd: boolean,
): number | undefined {
  const { reader, calendar } = context;
  const text = reader.string(field, LIMITS.expressionLength);
  if (field === undefined || text === '') return undefined;
  const isDay = /^\d{4}-\d\d-\d\d$/.test(text);
  const time = `@at ${isEnd && isDay ? `${text}T23:59:59` : text}`;
  const error = text.includes('|')
    ? 'is not a time; write a single time, such as 2026-12-24T18:00'
    : calendar.findFault(time, zone);
  if (error !== undefined) return reader.report(field, error);
  const timeMs = calendar.nextTick(time, zone, -1, { repeatedTimes: isEnd ? 'second' : 'first' }) ?? 0;
  return isEnd && isDay ? timeMs + 999 : timeMs;
}

function readDays(reader: FieldReader, field: Field | undefined, named: NamedDays): readonly string[] | undefined {
  if (field === undefined) return undefined;
  const days = readDayList(reader, field, named);
  if (days.length <= LIMITS.daysNamed) return days;
  return reader.report(field, `has ${days.length} days; at most ${LIMITS.daysNamed} are allowed`);
}

export function readDayList(reader: FieldReader, field: Field, named: NamedDays): readonly string[] {
  return reader.strings(field, 'write a weekday or a date').flatMap((text) => {
    const known = named.get(text);
    if (known !== undefined) return known;
    try {
      new DaySet([text]);
      return [text];
    } catch (error) {
      if (!(error instanceof CronSyntaxError)) throw error;
      const names = named.size === 0 ? '' : `, or one of the names under "days": ${[...named.keys()].join(', ')}`;
      reader.report(field, `${error.message}${names}`);
      return [];
    }
  });
}
