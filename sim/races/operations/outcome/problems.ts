// Decides whether the outcome of a trial is allowed.
//
// The rule: a trial must leave the data, make the outside calls and give the responses of one serial order. An operation that
// lost a conflict or was interrupted may be left out of that order, if it was refused and had no effect (see `Effects`).
// An entry of a cache counts only if a later operation reads it, which takes another trial (see `Problem.cacheMatches`).
//
// `raceProblem` applies the rule to concurrent operations, and `effectProblem` to one that was interrupted or repeated.
// A `Difference` is a row that the trial has and the reference lacks (`count > 0`), or the reverse. A `slot` is an
// operation's index in the trial.
import type { Row } from '../../changes/change-log.js';
import { firstOf, itemAt, lastOf, uniqueBy } from '../../../../runtime/collections/lists.js';
import type { Result } from '../programs/protocol.js';
import { RETRY_STATUSES } from '../programs/retry-statuses.js';
import { resultRows, type Outcome } from './collector.js';
import type { Comparison, Difference } from './comparison.js';
import { entriesFor } from './differences.js';
import type { Effects, Mismatch } from './effects.js';

/** An outcome that is allowed. */
export interface Reference extends Pick<Outcome, 'rows' | 'results'> {
  /** For example `pay, then refund`. */
  readonly label: string;
}

/** An allowed outcome, and how a trial differs from it. */
export interface Match extends Mismatch {
  readonly nearest: Reference;
}

/** A serial order without some of its operations. */
interface PartialOrder extends Match {
  /** Whether the trial's responses are right for this order. See `withoutRefused`. */
  readonly explainsResponses: boolean;
}

/** How a trial breaks the rule. Its `entries` name the wrong data, or are `responses` or `assertions`. */
export interface Problem extends Mismatch {
  /** An `error` is a failed process or a hang. */
  readonly kind: 'data' | 'response' | 'assertion' | 'half-finished' | 'late-reply' | 'repeated' | 'error';
  readonly nearest?: Reference;
  /** The operation whose assertion failed. */
  readonly operation?: string;
  /**
   * The serial orders from which the trial differs only in keys that expire. The trial passes if, for one of these orders, no
   * later operation reads those keys.
   */
  readonly cacheMatches?: readonly Match[];
}

/** What the serial runs have shown about the service's noise and traces. */
export interface Knowledge {
  readonly comparison: Comparison;
  readonly effects: Effects;
}

/** The outcome of concurrent operations, and the outcomes of their serial orders. `alone` has each one's run by itself, by slot. */
export interface Race {
  readonly outcome: Outcome;
  readonly serial: readonly Reference[];
  /** For three operations: the serial orders of any two. */
  readonly shorter?: readonly Reference[];
  readonly alone: readonly Reference[];
  /** The operations that only read what the other one's background work writes. They may see any stage of that work. */
  readonly observers: readonly string[];
  /** See `TrialRun.wasThirdLast`. */
  readonly wasThirdLast?: boolean;
  /** Whether PostgreSQL reported a serialization failure, which asks for a retry. */
  readonly wasAborted: boolean;
}

/** A key that expires within this time is taken for a lock or a cache entry, and never for a lasting record. */
export const SHORT_LIVED_MS_MAX = 300_000;
const RESPONSES = 'responses';
const NOTHING: Reference = { label: 'no request', rows: [], results: [] };

/**
 * Returns undefined if the trial has the data and the responses of one serial order, or of an order without its refused
 * operations. Otherwise the problem is of the kind `response` if some order has the same data, and else of the kind `data`.
 * An order that has the same responses and differs only in keys that expire always makes it `data`.
 */
export function raceProblem(knowledge: Knowledge, race: Race): Problem | undefined {
  const { comparison } = knowledge;
  const { outcome, serial } = race;
  const orders = serial.map((nearest) => ({
    nearest,
    ...mismatchOf(comparison.differences(outcome.rows, nearest.rows)),
  }));
  const withSameResponses = orders.filter(({ nearest }) =>
    respondsLike(comparison, race, outcome.results, nearest, race.wasThirdLast === true),
  );
  if (withSameResponses.some(hasSameData)) return undefined;
  const partial = withoutRefused(knowledge, race);
  const explained = partial.filter(({ explainsResponses }) => explainsResponses);
  if (explained.some(hasSameData)) return undefined;

  const all = [...orders, ...partial];
  const withSameData = all.find(hasSameData);
  const cacheMatches = withSameResponses.filter(({ differences }) =>
    differences.every(({ row }) => row.ttlMs !== undefined),
  );
  if (withSameData !== undefined && cacheMatches.length === 0)
    return {
      kind: 'response',
      nearest: (orders.find(hasSameData) ?? firstOf(orders)).nearest,
      differences: [],
      entries: [RESPONSES],
    };
  const nearest = nearestOf(cacheMatches.length > 0 ? cacheMatches : all);
  const entries =
    withSameResponses.length > 0 || explained.length > 0 ? nearest.entries : [...nearest.entries, RESPONSES];
  return { kind: 'data', ...nearest, entries, cacheMatches };
}

/**
 * The orders that leave out some refused operations. Such an order explains the responses if each of those refusals is allowed,
 * and the remaining operations respond as they do in it.
 */
function withoutRefused({ comparison, effects }: Knowledge, race: Race): readonly PartialOrder[] {
  const { outcome, serial, shorter = [], alone } = race;
  /** A third operation that ran after both others has met no conflict. */
  const isLast = (slot: number): boolean => slot === 2 && race.wasThirdLast === true;
  const operations = outcome.results.map((result, slot) => {
    const { rows, results } = itemAt(alone, slot);
    const isLike = (other: Result): boolean => areAlike(comparison, race, [result], [other]);
    const isInSerialOrder = [...serial, ...shorter].some((order) => order.results.some(isLike));
    // A login that is refused even when it runs alone must still count its attempt.
    const isRefusedAloneToo = firstOf(results).isRefused && firstOf(results).status === result.status;
    // A value that no serial order returns, such as `false`, may be the operation's way to refuse.
    const isRefused = result.isRefused ? !isRefusedAloneToo : !isInSerialOrder && isRefusal(result.value);
    return {
      result,
      slot,
      rows,
      isRefused,
      mayBeRefused: isInSerialOrder || (!isLast(slot) && mayLoseConflict(result, effects.onlyReads(rows), race)),
      respondsAsFirst: serial.some((order) => isLike(firstOf(order.results))),
    };
  });
  const ordersOf = (rest: typeof operations): readonly (readonly [Reference, respondsAlike: boolean])[] => {
    if (rest.length === 0) return [[NOTHING, true]];
    if (rest.length === 1) return [[itemAt(alone, firstOf(rest).slot), firstOf(rest).respondsAsFirst]];
    const results = rest.map(({ result }) => result);
    return shorter
      .filter((order) => namesOf(order.results) === namesOf(results))
      .map((order) => [order, respondsLike(comparison, race, results, order, isLast(lastOf(rest).slot))]);
  };
  return subsetsOf(operations.filter(({ isRefused }) => isRefused)).flatMap((leftOut) =>
    ordersOf(operations.filter((one) => !leftOut.includes(one))).map(([nearest, respondsAlike]) => ({
      nearest,
      explainsResponses: respondsAlike && leftOut.every(({ mayBeRefused }) => mayBeRefused),
      ...effects.withoutTraces(comparison.differences(outcome.rows, nearest.rows), firstOf(leftOut).rows),
    })),
  );
}

/** The subsets that are not empty. */
function subsetsOf<Item>(items: readonly Item[]): readonly (readonly Item[])[] {
  return items.reduce<Item[][]>((all, item) => [...all, [item], ...all.map((subset) => [...subset, item])], []);
}

function namesOf(results: readonly Result[]): string {
  return JSON.stringify(results.map(({ operation }) => operation).sort());
}

/**
 * Whether a refusal may be the result of a lost conflict. A server error is not, and neither is the refusal of an operation
 * that only reads, unless the status or the database asks for a retry. A pair's failed assertion is allowed here, because it is
 * reported separately.
 */
function mayLoseConflict(result: Result, onlyReads: boolean, { wasAborted, outcome }: Race): boolean {
  const { errorStatus = 0, status = errorStatus, isAssertion } = result;
  if (isAssertion === true) return outcome.results.length === 2;
  return wasAborted || RETRY_STATUSES.has(status) || (status < 500 && !onlyReads);
}

/** Whether an order has these responses. With `keepsLast`, it must also end with the last of them. */
function respondsLike(
  comparison: Comparison,
  race: Race,
  results: readonly Result[],
  order: Reference,
  keepsLast: boolean,
): boolean {
  if (!areAlike(comparison, race, results, order.results)) return false;
  return !keepsLast || areAlike(comparison, race, results.slice(-1), order.results.slice(-1));
}

/** Whether two lists have the same responses. All refusals of an operation are alike, and so are all responses of an observer. */
function areAlike(comparison: Comparison, { observers }: Race, a: readonly Result[], b: readonly Result[]): boolean {
  const rowsOf = (results: readonly Result[]): Outcome['rows'] =>
    resultRows(
      results.map((result) => {
        const { type, operation, slot, isRefused } = result;
        if (observers.includes(operation)) return { type, operation, slot, isRefused: false };
        return isRefused ? { type, operation, slot, isRefused } : result;
      }),
    );
  return comparison.differences(rowsOf(a), rowsOf(b)).length === 0;
}

/**
 * Checks an operation that was interrupted or repeated. It must have its effect once, or none if it was refused and not
 * repeated.
 * @param whole The runs in which the operation had its whole effect.
 * @param isStrict Whether its traces count too, except for short-lived keys.
 */
export function effectProblem(
  { comparison, effects }: Knowledge,
  { rows, results }: Outcome,
  whole: readonly Reference[],
  isStrict: boolean,
): Match | undefined {
  const { isRefused, value } = firstOf(results);
  const hasFailed = isRefused || (isRefusal(value) && value !== firstOf(whole).results[0]?.value);
  const allowed = results.length === 1 && hasFailed ? [...whole, NOTHING] : whole;
  // The retry of an idempotent request counts as the same request, even if it adds a header such as `X-Resent: 1`.
  // No serial order has a retry, so such a header cannot be learnt as noise.
  const withoutRetries = (all: readonly Row[]): readonly Row[] => uniqueBy(all, ({ identity }) => identity ?? {});
  const matches = allowed.map((nearest) => {
    const differences = comparison.differences(withoutRetries(rows), withoutRetries(nearest.rows));
    if (!isStrict) return { nearest, ...effects.withoutTraces(differences, firstOf(whole).rows) };
    return { nearest, ...mismatchOf(differences.filter(({ row }) => (row.ttlMs ?? Infinity) > SHORT_LIVED_MS_MAX)) };
  });
  if (matches.some(hasSameData)) return undefined;
  // The entry names both what was written and what is missing, as in `items.stock without orders`. If it named only what is
  // missing, accepting a harmless interruption at the first write would also accept all later ones.
  const sides = allowed.includes(NOTHING) ? [lastOf(matches), firstOf(matches)] : [firstOf(matches)];
  const [written, missing] = sides.map(({ entries }) => entries.toSorted().join(', '));
  const entry = written === missing ? `part of ${written}` : [written, missing ?? []].flat().join(' without ');
  return { ...nearestOf(matches), entries: [entry] };
}

/** One problem for each operation in which an assertion failed. */
export function assertionProblems({ results }: Outcome): readonly Problem[] {
  return results
    .filter(({ isAssertion }) => isAssertion)
    .map(({ operation }) => ({ kind: 'assertion', operation, differences: [], entries: ['assertions'] }));
}

function mismatchOf(differences: readonly Difference[]): Mismatch {
  return { differences, entries: entriesFor(differences) };
}

function hasSameData({ differences }: Mismatch): boolean {
  return differences.length === 0;
}

function nearestOf(matches: readonly Match[]): Match {
  return firstOf(matches.toSorted((a, b) => a.differences.length - b.differences.length));
}

/** Whether a returned value looks like `false`, `409` or `{ "error": … }`. */
export function isRefusal(json: string | undefined): boolean {
  return /^(false|null|0|[45]\d\d)$|"errors?":(?!null|false|0|""|\[])|"(ok|success)":false/.test(json ?? '');
}
