// Decides whether the outcome of a trial is allowed.
//
// The rule: a trial must leave the data and give the responses of one serial order. So if two concurrent withdrawals both
// succeed, and either serial order refuses the second, that is a problem. An operation that is refused may also have no
// effect at all, as when it loses a race and responds with 409.
//
// `raceProblem` applies this rule to two concurrent operations. `effectProblem` checks one operation that was
// interrupted or repeated. A `Difference` is a row that the trial has and the reference lacks (`count > 0`), or the
// reverse. A `slot` is an operation's index in the trial, so `1 - slot` is the other operation.
import { firstOf, groupBy } from '../../../../runtime/collections/lists.js';
import { resultRows, type Outcome } from './collector.js';
import type { Comparison, Difference } from './comparison.js';

/** An outcome that is allowed. */
export interface Reference extends Outcome {
  /** For example `pay, then refund`. */
  readonly label: string;
}

export interface Problem {
  /** `expiring` is a difference that Redis will soon forget. An `error` is a failed process or a hang. */
  readonly kind: 'data' | 'expiring' | 'response' | 'half-finished' | 'repeated' | 'error';
  readonly nearest?: Reference;
  readonly differences: readonly Difference[];
}

/** An allowed outcome, and how a trial differs from it. */
type Match = Required<Omit<Problem, 'kind'>>;

export const EXPIRING_MS_MAX = 300_000;
const NOTHING: Reference = { label: 'no request', rows: [], results: [], uncompared: [] };

/** @param alone The outcome of each operation by itself, in the order of the trial's results. */
export function raceProblem(
  comparison: Comparison,
  outcome: Outcome,
  serial: readonly Reference[],
  alone: readonly Reference[],
): Problem | undefined {
  const { results } = outcome;
  const hasResults = (actual: Outcome['results'], expected: Outcome['results']): boolean =>
    comparison.differences(resultRows(actual), resultRows(expected)).length === 0;
  const matches = serial.map((reference) => match(comparison, outcome, reference));
  const equal = matches.filter(({ differences }) => differences.length === 0);
  if (equal.some(({ nearest }) => hasResults(results, nearest.results))) return undefined;

  // For each operation, whether its result occurs in no serial order.
  const isUnseen = results.map(
    (result) => !serial.some((other) => other.results.some((one) => hasResults([result], [one]))),
  );
  // A value that no serial order returns, such as `false`, may be the operation's way to refuse.
  const mayBeRefused = results.map(({ isRefused, value }, slot) => isRefused || (isUnseen[slot] && isRefusal(value)));
  // If one operation was refused, the other's outcome alone is allowed.
  const withRefusals = alone.filter((_, slot) => mayBeRefused[1 - slot]);
  if (mayBeRefused.every(Boolean)) withRefusals.push(NOTHING);
  const partial = withRefusals.map((reference) => match(comparison, outcome, reference));
  const response = { kind: 'response', nearest: (equal[0] ?? firstOf(matches)).nearest, differences: [] } as const;
  // A refusal explains the data. That is fine, unless the refusal is a 5xx status that no serial order gives.
  if (partial.some(({ differences }) => differences.length === 0)) {
    const hasNewServerError = results.some(({ status = 0 }, slot) => isUnseen[slot] && status >= 500);
    return hasNewServerError ? response : undefined;
  }
  return equal.length > 0 ? response : dataProblem(outcome, matches, partial);
}

/**
 * Classifies data that matches neither a `serial` order nor a `partial` outcome, in which an operation was refused. If
 * only Redis keys differ that expire soon, it is `expiring`, or no problem if they are merely missing, as after an
 * eviction from a cache. If a refused request has only left a timestamp behind, it is `half-finished`.
 */
function dataProblem(outcome: Outcome, serial: readonly Match[], partial: readonly Match[]): Problem | undefined {
  const nearestFirst = [...serial, ...partial].sort((a, b) => a.differences.length - b.differences.length);
  const expiring = nearestFirst.find(({ differences }) => lasting(differences).length === 0);
  const isEvicted = ({ row, count }: Difference): boolean =>
    count < 0 && !outcome.rows.some((other) => other.name === row.name && other.count > 0);
  if (expiring) return expiring.differences.every(isEvicted) ? undefined : { kind: 'expiring', ...expiring };
  const onlyTimes = partial.find(({ differences }) => areOnlyTimes(lasting(differences)));
  return onlyTimes ? { kind: 'half-finished', ...onlyTimes } : { kind: 'data', ...firstOf(nearestFirst) };
}

/** An operation must have its effect once. If it was refused and not repeated, it may have none. */
export function effectProblem(comparison: Comparison, outcome: Outcome, whole: Reference[]): Problem | undefined {
  const { results } = outcome;
  const { isRefused, value } = firstOf(results);
  const hasFailed = isRefused || (isRefusal(value) && value !== firstOf(whole).results[0]?.value);
  const allowed = results.length === 1 && hasFailed ? [...whole, NOTHING] : whole;
  const matches = allowed.map((reference) => match(comparison, outcome, reference));
  if (matches.some(({ differences }) => lasting(differences).length === 0)) return undefined;
  return { kind: results.length > 1 ? 'repeated' : 'half-finished', ...firstOf(matches) };
}

/** The columns that differ, if the differences are other values in the same number of rows. */
export function changedColumns(differences: readonly Difference[]): readonly string[] | undefined {
  if (differences.reduce((sum, { count }) => sum + count, 0) !== 0) return undefined;
  const cells = differences.flatMap(({ columns, count }) => columns.map(([label, text]) => ({ label, text, count })));
  // A value that one outcome has as often as the other cancels out.
  const unbalanced = [...groupBy(cells, ({ label, text }) => `${label}\0${text}`).values()].filter(
    (alike) => alike.reduce((sum, { count }) => sum + count, 0) !== 0,
  );
  return [...new Set(unbalanced.map(([{ label }]) => label))];
}

/** Names the columns that differ, or else the tables, as `accept` does. */
export function entriesFor(differences: readonly Difference[]): readonly string[] {
  const entries = [...byName(differences)].flatMap(([name, rows]) => {
    const columns = changedColumns(rows) ?? [];
    // The label `data.items[0]` is in the column `data`.
    return columns.length === 0 ? name : columns.map((label) => `${name}.${label.replace(/[.[].*/s, '')}`);
  });
  // A masked part of a name, as in `cart:<new>`, becomes `*`.
  return [...new Set(entries.map((entry) => entry.replace(/<[\w +]+>/g, '*')))];
}

export function byName(differences: readonly Difference[]): ReadonlyMap<string, readonly Difference[]> {
  return groupBy(differences, ({ name }) => name);
}

function match(comparison: Comparison, { rows }: Outcome, nearest: Reference): Match {
  return { nearest, differences: comparison.differences(rows, nearest.rows) };
}

/** Whether a returned value looks like `false`, `409` or `{ "error": … }`. */
function isRefusal(json: string | undefined): boolean {
  return /^(false|null|0|[45]\d\d)$|"errors?":(?!null|false|0|""|\[])|"(ok|success)":false/.test(json ?? '');
}

/** Leaves out the Redis keys that expire soon. */
function lasting(differences: readonly Difference[]): readonly Difference[] {
  return differences.filter(({ row: { ttlMs } }) => ttlMs === undefined || ttlMs > EXPIRING_MS_MAX);
}

/** Middleware often sets a column such as `last_used_at` before a request is refused. */
function areOnlyTimes(differences: readonly Difference[]): boolean {
  return [...byName(differences).values()].every((rows) => {
    const labels = changedColumns(rows) ?? [];
    const texts = rows.flatMap(({ columns }) => columns.filter(([label]) => labels.includes(label)));
    return texts.length > 0 && texts.every(([, text]) => text.startsWith('<time') || text === 'null');
  });
}
