import { CronSyntaxError } from './cron-syntax-error.js';
import { WEEKDAY } from './days.js';
import { readItem, type FieldForm } from './field.js';

const QUARTZ_WEEKDAY: FieldForm = { ...WEEKDAY, name: 'day of the week (in Quartz, Sunday is 1)', min: 1 };
const DAY_FIELD = 3;
const MONTH_FIELD = 4;
const WEEKDAY_FIELD = 5;
const SATURDAY = '6';

/** Quartz requires a `?` in one of the day fields, whereas standard cron has no `?`. */
export function hasQuartzSyntax(expression: string): boolean {
  return expression.includes('?');
}

/**
 * Translates the fields of a Quartz expression into standard cron fields.
 * @throws CronSyntaxError
 */
export function fromQuartz(fields: readonly string[]): readonly string[] {
  validateLayout(fields);
  // Reject a step after a name, as in `JAN/3`. Quartz accepts it but ignores the step, which is probably not what the
  // author meant.
  const stepOnName = [fields[MONTH_FIELD], fields[WEEKDAY_FIELD]].find((field) => /[a-z]\//i.test(field!));
  if (stepOnName !== undefined) {
    throw new CronSyntaxError(
      `Quartz ignores a step after a name, as in ${stepOnName}; list the values, or use numbers`,
    );
  }
  return fields.map((field, index) => {
    if (field === '?') return '*';
    return index === WEEKDAY_FIELD ? weekdaysFromQuartz(field.toUpperCase()) : field;
  });
}

function validateLayout(fields: readonly string[]): void {
  const problem = findLayoutProblem(fields);
  if (problem === undefined) return;
  throw new CronSyntaxError(
    `"?" makes it a Quartz expression, ${problem}. Write it like "0 15 10 ? * FRI". ` +
      'Name the weekdays if you convert it: Sunday is 1 with "?", and 0 without',
  );
}

function findLayoutProblem(fields: readonly string[]): string | undefined {
  if (fields.length < 6 || fields.length > 7) return 'which has 6 or 7 fields, with seconds first';
  const isMisplaced = (field: string, index: number): boolean =>
    field.includes('?') && (field !== '?' || (index !== DAY_FIELD && index !== WEEKDAY_FIELD));
  if (fields.some(isMisplaced)) {
    return 'which starts with seconds and allows "?" only as the whole day of the month (field 4) or of the week (field 6)';
  }
  return fields[DAY_FIELD] === fields[WEEKDAY_FIELD] ? 'which allows "?" in only one of the two day fields' : undefined;
}

function weekdaysFromQuartz(field: string): string {
  if (field === '*') return field;
  if (field === 'L') return SATURDAY;
  const cronNumbersOf = (item: string): readonly number[] => readItem(item, QUARTZ_WEEKDAY).map((n) => n - 1);
  const [, weekday, suffix] = /^(\d+|[A-Z]{3})(L|#\d+)$/.exec(field) ?? [];
  if (weekday !== undefined) {
    if (/^#0*[1-5]$|^L$/.test(suffix!)) return `${cronNumbersOf(weekday).join()}${suffix}`;
    throw new CronSyntaxError(`${WEEKDAY.name}: ${field} has no such week; use #1 to #5, or L for the last`);
  }
  if (/[L#]/.test(field)) {
    throw new CronSyntaxError(
      `${WEEKDAY.name}: Quartz allows L and # only after a single weekday, such as 6L or FRI#2`,
    );
  }
  const numbers = field.split(',').flatMap(cronNumbersOf);
  if (numbers.length === 0) throw new CronSyntaxError(`${QUARTZ_WEEKDAY.name}: ${field} is out of range; use 1 to 7`);
  return numbers.join();
}
