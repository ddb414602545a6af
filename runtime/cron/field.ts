import { CronSyntaxError } from './cron-syntax-error.js';

export interface FieldForm {
  readonly name: string;
  readonly min: number;
  readonly max: number;
  /**
   * The number of distinct values. Weekdays range from 0 to 7 but have only 7 values, because 0 and 7 both mean Sunday.
   */
  readonly size: number;
  /** Upper-case names of the values, starting at `min`. */
  readonly names: readonly string[];
  /** Whether a range can wrap around, as from Friday to Monday. */
  readonly isRound: boolean;
}

const ITEM = /^(?:\*|([^-/*]+)(?:-([^-/*]+))?)?(?:\/(\d+))?$/;

/** Returns the values that an item of a field matches: a value, a star or a range such as `22-2`, with an optional step. */
export function readItem(text: string, form: FieldForm): readonly number[] {
  const match = text === '' ? null : ITEM.exec(text);
  if (match === null) throw new CronSyntaxError(`${form.name}: ${JSON.stringify(text)} is not a value, range or step`);
  const [, from, to, stepText] = match;
  const last = form.min + form.size - 1;
  const step = stepText === undefined ? 1 : readStep(stepText, form);
  if (from === undefined) return count(form.min, last, step);
  const first = readValue(from, form);
  if (to?.toUpperCase() === from.toUpperCase()) return readRange(first, first, step, form);
  if (to !== undefined) return readRange(first, readEnd(to, form), step, form);
  // Sunday as 7 comes after the last of the other weekdays.
  if (first === form.max) return [first];
  // An item such as `70/5` in the minutes field starts past the last value and matches nothing. It is accepted,
  // because a stored schedule can contain it.
  if (stepText !== undefined) return count(first, last, step);
  return [within(first, from, form)];
}

function readRange(first: number, end: number, step: number, form: FieldForm): readonly number[] {
  if (first <= end) {
    // A range with a step may end beyond the field's last value, as in `0-60/7`. But every value that it produces must
    // be valid.
    const values = count(first, end, step);
    within(values.at(-1)!, String(end), form);
    return values;
  }
  within(first, String(first), form);
  if (!form.isRound) throw new CronSyntaxError(`${form.name}: ${first}-${end} ends before it starts`);
  const { min, size } = form;
  const start = first - min >= size ? first - size : first;
  const length = start <= end ? end - start : end - start + size;
  return count(start, start + length, step).map((value) => ((value - min) % size) + min);
}

function readStep(text: string, { name, size }: FieldForm): number {
  const step = Number(text);
  if (step < 1 || step > size)
    throw new CronSyntaxError(`${name}: a step of ${text} is out of range; use 1 to ${size}`);
  return step;
}

/** Parses the end of a range. `SUN` is read as 7 here instead of 0, so that `FRI-SUN` is the ascending range 5-7. */
function readEnd(text: string, form: FieldForm): number {
  const value = readValue(text, form);
  return value === 0 && form.max === 7 && !/\d/.test(text) ? 7 : value;
}

function readValue(text: string, { name, min, names }: FieldForm): number {
  const named = names.indexOf(text.toUpperCase());
  const value = named >= 0 ? min + named : /^\d+$/.test(text) ? Number(text) : NaN;
  if (Number.isNaN(value)) {
    const known = names.length === 0 ? '' : ` or a name from ${names[0]} to ${names.at(-1)}`;
    throw new CronSyntaxError(`${name}: ${JSON.stringify(text)} is not a number${known}`);
  }
  if (value < min) throw new CronSyntaxError(`${name}: ${text} is too small; the minimum is ${min}`);
  return value;
}

function within(value: number, text: string, { name, min, max }: FieldForm): number {
  if (value <= max) return value;
  throw new CronSyntaxError(`${name}: ${text} is out of range; use ${min} to ${max}`);
}

function count(from: number, to: number, step: number): number[] {
  const values: number[] = [];
  for (let value = from; value <= to; value += step) values.push(value);
  return values;
}
