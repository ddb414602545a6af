import { daysInMonth, weekdayOf, dayNumberOf } from './civil-date.js';
import { CronSyntaxError } from './cron-syntax-error.js';
import { readItem, type FieldForm } from './field.js';

const DAY: FieldForm = { name: 'day of the month', min: 1, max: 31, size: 31, names: [], isRound: true };
export const WEEKDAY: FieldForm = {
  name: 'day of the week',
  min: 0,
  max: 7,
  size: 7,
  names: ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT'],
  isRound: true,
};
/**
 * Masks that say which occurrences of a weekday in a month match. Bits 0 to 4 stand for the first to fifth occurrence
 * (`FRI#2` sets bit 1), and bit 5 stands for the last occurrence (`FRIL`).
 */
const EVERY_TIME = 0b111111;
const LAST_TIME = 0b100000;

/** The days that an expression matches. */
export class DayRules {
  readonly #days = new Set<number>();
  /** The day numbers of items such as `15W`. `15W` means the working day nearest to the 15th, within the same month. */
  readonly #nearest = new Set<number>();
  /** Offsets from the last day of the month: 0 for `L`, 3 for `L-3`. */
  readonly #beforeLast = new Set<number>();
  /**
   * Offsets from the last day of the month, for items that end in `W`: 0 for `LW`, 3 for Quartz's `L-3W`. These items
   * match the nearest working day.
   */
  readonly #nearestBeforeLast = new Set<number>();
  /** For each weekday, a bit mask of its matching occurrences in a month. */
  readonly #weekdays = new Uint8Array(7);
  readonly #isAnyDay: boolean;
  readonly #isAnyWeekday: boolean;
  /**
   * Whether a day must match both the day-of-month field and the weekday field. Otherwise, if neither field is `*`,
   * matching one is enough.
   */
  readonly #needsBoth: boolean;

  constructor(day: string, weekday: string, isQuartz: boolean) {
    const hasPlus = weekday.startsWith('+');
    const weekdays = hasPlus ? weekday.slice(1) : weekday;
    const others = day.split(',').filter((item) => item.toUpperCase() !== 'L');
    this.#isAnyDay = others.join() === '*';
    this.#isAnyWeekday = weekdays === '*';
    this.#needsBoth = hasPlus || this.#isAnyDay;
    for (const item of day.split(',')) this.#readDay(item.toUpperCase(), isQuartz);
    for (const item of weekdays.split(',')) this.#readWeekday(item.toUpperCase());
  }

  /** The matching days of a month as a bit mask. The lowest bit is the first day. */
  daysOf(year: number, month: number): number {
    const length = daysInMonth(year, month);
    const first = weekdayOf(dayNumberOf({ year, month, day: 1 }));
    const named = new Set([...this.#days, ...this.#movable(length, first)]);
    let bits = 0;
    for (let day = 1; day <= length; day++) {
      if (this.#isDue(named.has(day), this.#isWeekdayDue(day, (first + day - 1) % 7, length))) bits |= 1 << (day - 1);
    }
    return bits;
  }

  #isDue(isDay: boolean, isWeekday: boolean): boolean {
    if (this.#isAnyWeekday) return isDay;
    return this.#needsBoth ? isDay && isWeekday : isDay || isWeekday;
  }

  #isWeekdayDue(day: number, weekday: number, length: number): boolean {
    const times = this.#weekdays[weekday]!;
    return (times & (1 << Math.floor((day - 1) / 7))) !== 0 || ((times & LAST_TIME) !== 0 && day + 7 > length);
  }

  /**
   * Converts the `L` and `W` items to actual days of one month. The month has `length` days and starts on the weekday
   * `first`.
   */
  #movable(length: number, first: number): readonly number[] {
    const found = [...this.#beforeLast].map((days) => length - days);
    const workingDayNear = (day: number): number => {
      const weekday = (first + day - 1) % 7;
      if (weekday === 0) return day === length ? day - 2 : day + 1;
      if (weekday === 6) return day === 1 ? day + 2 : day - 1;
      return day;
    };
    for (const day of this.#nearest) if (day <= length) found.push(workingDayNear(day));
    for (const days of this.#nearestBeforeLast) if (days < length) found.push(workingDayNear(length - days));
    return found;
  }

  #readDay(item: string, isQuartz: boolean): void {
    const [, beforeLast, suffix] = /^L-(\d{1,2})(W?)$/.exec(item) ?? [];
    const [, nearest] = /^(\d{1,2})W$/.exec(item) ?? [];
    if (item === 'LW') this.#nearestBeforeLast.add(0);
    else if (item === 'L') this.#beforeLast.add(0);
    else if (beforeLast !== undefined && (suffix === '' || isQuartz)) {
      if (Number(beforeLast) > 30)
        throw new CronSyntaxError(`${DAY.name}: ${item} is before the start of the month; use L-1 to L-30`);
      (suffix === 'W' ? this.#nearestBeforeLast : this.#beforeLast).add(Number(beforeLast));
    } else if (nearest !== undefined) this.#nearest.add(readItem(nearest, DAY)[0]!);
    else for (const day of readItem(item, DAY)) this.#days.add(day);
  }

  #readWeekday(item: string): void {
    const [, value, suffix] = /^(.*?)(L|#(?:\d+|L))?$/.exec(item) ?? ['', '', undefined];
    if (suffix !== undefined && (value === '' || value === '*')) {
      throw new CronSyntaxError(`${WEEKDAY.name}: ${item} needs a weekday, as in FRI#2 or FRIL`);
    }
    const times = suffix === undefined ? EVERY_TIME : timesOf(suffix, item);
    for (const weekday of readItem(value!, WEEKDAY)) this.#weekdays[weekday % 7]! |= times;
  }
}

function timesOf(suffix: string, item: string): number {
  if (suffix.endsWith('L')) return LAST_TIME;
  const time = Number(suffix.slice(1));
  if (time >= 1 && time <= 5) return 1 << (time - 1);
  throw new CronSyntaxError(`${WEEKDAY.name}: ${item} has no such week; use #1 to #5, or L for the last`);
}
