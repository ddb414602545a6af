import { dateOf, dayNumberOf, daysInMonth, weekdayOf } from './civil-date.js';
import { CronSyntaxError } from './cron-syntax-error.js';
import { readItem } from './field.js';
import { WEEKDAY } from './days.js';

export const DAY_FORM =
  'a weekday such as SAT or MON-FRI, a date such as 12-25 or 2026-04-03, or 2026-12-24..2027-01-02';

/**
 * An inclusive range of days. In a range that repeats every year, a day is `month * 100 + day`, so December 24 is 1224.
 * Such a range continues into the next year if `from` is greater than `to`.
 */
interface Span {
  readonly from: number;
  readonly to: number;
}

const DAY = /^(?:(\d{4})-)?(\d\d)-(\d\d)$/;

/** A set of individual, yearly and weekly days. */
export class DaySet {
  readonly #weekdays = new Set<number>();
  readonly #yearly: Span[] = [];
  /** Inclusive ranges of day numbers. */
  readonly #spans: Span[] = [];

  /** @throws CronSyntaxError if a string does not match `DAY_FORM`. */
  constructor(texts: readonly string[]) {
    for (const text of texts) this.#read(text);
  }

  has(dayNumber: number): boolean {
    if (this.#weekdays.has(weekdayOf(dayNumber))) return true;
    if (this.#spans.some(({ from, to }) => from <= dayNumber && dayNumber <= to)) return true;
    if (this.#yearly.length === 0) return false;
    const { month, day } = dateOf(dayNumber);
    const ofYear = month * 100 + day;
    return this.#yearly.some(({ from, to }) =>
      from <= to ? from <= ofYear && ofYear <= to : from <= ofYear || ofYear <= to,
    );
  }

  #read(text: string): void {
    if (/^[a-z]/i.test(text)) {
      for (const weekday of readItem(text, WEEKDAY)) this.#weekdays.add(weekday % 7);
      return;
    }
    const [first = '', last = first, ...rest] = text.split('..');
    const [from, to] = [readDay(first), readDay(last)];
    const isWhole = rest.length === 0 && from !== undefined && to !== undefined && from.isYearly === to.isYearly;
    if (!isWhole) throw new CronSyntaxError(`${JSON.stringify(text)} is not a valid day; write ${DAY_FORM}`);
    if (from.isYearly) this.#yearly.push({ from: from.place, to: to.place });
    else if (from.place <= to.place) this.#spans.push({ from: from.place, to: to.place });
    else throw new CronSyntaxError(`${text} ends before it starts`);
  }
}

/** Parses a yearly day as month * 100 + day, or a full date as its day number. */
function readDay(text: string): { readonly isYearly: boolean; readonly place: number } | undefined {
  const match = DAY.exec(text);
  if (match === null) return undefined;
  const [month, day] = [Number(match[2]), Number(match[3])];
  // Default to a leap year, so that 02-29 is a valid yearly day.
  const year = Number(match[1] ?? 2000);
  if (month < 1 || month > 12 || day < 1 || day > daysInMonth(year, month)) return undefined;
  if (match[1] === undefined) return { isYearly: true, place: month * 100 + day };
  return { isYearly: false, place: dayNumberOf({ year, month, day }) };
}
