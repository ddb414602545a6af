import { dateOf, dayNumberOf } from './civil-date.js';
import { CronSyntaxError } from './cron-syntax-error.js';
import { DayRules } from './days.js';
import { readItem, type FieldForm } from './field.js';
import { fromQuartz, hasQuartzSyntax } from './quartz.js';

const DAY_SECONDS = 86_400;
/** No schedule fires after this year. A schedule can be suspended by setting its start to a later year. */
export const LAST_YEAR = 2999;

function clockForm(name: string, size: number): FieldForm {
  return { name, min: 0, max: size - 1, size, names: [], isRound: true };
}
const SECOND = clockForm('seconds', 60);
const MINUTE = clockForm('minutes', 60);
const HOUR = clockForm('hours', 24);
const MONTHS = ['JAN', 'FEB', 'MAR', 'APR', 'MAY', 'JUN', 'JUL', 'AUG', 'SEP', 'OCT', 'NOV', 'DEC'] as const;
const MONTH: FieldForm = { name: 'month', min: 1, max: 12, size: 12, names: MONTHS, isRound: true };
const YEAR: FieldForm = { name: 'year', min: 1970, max: LAST_YEAR, size: 1030, names: [], isRound: false };

/**
 * A lookup table for one cron field: `table[v]` is the first matching value at or after `v`, or -1 if there is none.
 * For the minutes `0,30`, `table[10]` is 30 and `table[31]` is -1.
 */
type NextAllowed = Int16Array;

/**
 * A five-field cron expression, with optional leading seconds and an optional trailing year. It works with local times,
 * represented as milliseconds as if the zone were UTC.
 */
export class CronExpression {
  readonly #seconds: NextAllowed;
  readonly #minutes: NextAllowed;
  readonly #hours: NextAllowed;
  readonly #months: ReadonlySet<number>;
  /** Undefined means every year. */
  readonly #years: ReadonlySet<number> | undefined;
  readonly #days: DayRules;
  /** Caches the matching days for the last month that was looked up. */
  #known = { month: -1, firstDay: 0, days: 0 };
  /** Whether the expression matches every hour of the day. */
  readonly isHourly: boolean;

  /** @throws CronSyntaxError */
  constructor(text: string) {
    const isQuartz = hasQuartzSyntax(text);
    const written = text.trim().split(/\s+/);
    const fields = isQuartz ? fromQuartz(written) : written;
    if (fields.length < 5 || fields.length > 7) {
      throw new CronSyntaxError(
        'it must have 5 fields, 6 with seconds first, or 7 with seconds first and the year last',
      );
    }
    const [second = '', minute = '', hour = '', day = '', month = '', weekday = '', year] =
      fields.length === 5 ? ['0', ...fields] : fields;
    this.#seconds = nextAllowed(valuesOf(second, SECOND), SECOND);
    this.#minutes = nextAllowed(valuesOf(minute, MINUTE), MINUTE);
    const hours = valuesOf(hour, HOUR);
    this.#hours = nextAllowed(hours, HOUR);
    this.isHourly = hours.size === HOUR.size;
    this.#months = valuesOf(month, MONTH);
    this.#years = year === undefined || year === '*' ? undefined : valuesOf(year, YEAR);
    this.#days = new DayRules(day, weekday, isQuartz);
  }

  /** The first matching local time after `afterMs`, or undefined if there is none. */
  nextLocal(afterMs: number): number | undefined {
    const second = Math.floor(afterMs / 1000) + 1;
    const day = Math.floor(second / DAY_SECONDS);
    const timeToday = this.#isDue(day) ? this.#nextTime(second - day * DAY_SECONDS) : -1;
    if (timeToday >= 0) return (day * DAY_SECONDS + timeToday) * 1000;
    const firstTime = this.#nextTime(0);
    const nextDay = firstTime < 0 ? undefined : this.#nextDay(day + 1);
    return nextDay === undefined ? undefined : (nextDay * DAY_SECONDS + firstTime) * 1000;
  }

  /** Returns the first matching time at or after `from`, or -1. Times are in seconds since midnight. */
  #nextTime(from: number): number {
    const hour = Math.floor(from / 3600);
    const minute = Math.floor((from - hour * 3600) / 60);
    const second = from - hour * 3600 - minute * 60;
    const [seconds, minutes, hours] = [this.#seconds, this.#minutes, this.#hours];
    const [firstSecond, firstMinute] = [seconds[0]!, minutes[0]!];
    if (firstSecond < 0 || firstMinute < 0) return -1;
    if (hours[hour] === hour) {
      if (minutes[minute] === minute && seconds[second]! >= 0) return from - second + seconds[second]!;
      const nextMinute = minutes[minute + 1]!;
      if (nextMinute >= 0) return hour * 3600 + nextMinute * 60 + firstSecond;
    }
    const nextHour = hours[hour + 1]!;
    return nextHour < 0 ? -1 : nextHour * 3600 + firstMinute * 60 + firstSecond;
  }

  #isDue(day: number): boolean {
    const { firstDay, days, month } = this.#known;
    const place = day - firstDay;
    if (month >= 0 && place >= 0 && place < 28) return (days & (1 << place)) !== 0;
    const date = dateOf(day);
    return date.year <= LAST_YEAR && (this.#daysOf(date.year, date.month) & (1 << (date.day - 1))) !== 0;
  }

  #nextDay(from: number): number | undefined {
    let { year, month, day } = dateOf(from);
    for (; year <= LAST_YEAR; day = 1) {
      const left = this.#daysOf(year, month) & (-1 << (day - 1));
      // `left` has one bit for each matching day in the rest of this month. Its lowest set bit is the earliest of those
      // days.
      if (left !== 0) return this.#known.firstDay + 31 - Math.clz32(left & -left);
      month = month === 12 ? 1 : month + 1;
      if (month === 1) year++;
    }
    return undefined;
  }

  #daysOf(year: number, month: number): number {
    const index = year * 12 + month;
    if (this.#known.month !== index) {
      const isAllowed = this.#months.has(month) && (this.#years?.has(year) ?? true);
      const days = isAllowed ? this.#days.daysOf(year, month) : 0;
      this.#known = { month: index, firstDay: dayNumberOf({ year, month, day: 1 }), days };
    }
    return this.#known.days;
  }
}

function nextAllowed(values: ReadonlySet<number>, { size }: FieldForm): NextAllowed {
  const next = new Int16Array(size + 1).fill(-1);
  for (let value = size - 1; value >= 0; value--) next[value] = values.has(value) ? value : next[value + 1]!;
  return next;
}

function valuesOf(field: string, form: FieldForm): ReadonlySet<number> {
  return new Set(field.split(',').flatMap((item) => readItem(item, form)));
}
