// Applies the rule of `outcome/problems.ts` to the trials of a check.
import { firstOf } from '../../../runtime/collections/lists.js';
import type { Baseline } from './baseline.js';
import type { Check } from './checks.js';
import { isDerived, isRead } from './outcome/cache-entries.js';
import { assertionProblems, isRefusal, type Problem } from './outcome/problems.js';
import type { Result } from './programs/protocol.js';
import { RETRY_STATUSES } from './programs/retry-statuses.js';
import type { BootKind } from './trials/lab.js';
import type { TrialRun } from './trials/trial.js';

/** A trial whose outcome is not allowed. Its `entries` can be added to `accept`, as in `pay + refund: orders.state`. */
export interface Suspect extends Problem {
  /** The name of its check, such as `pay + refund`. */
  readonly name: string;
  readonly run: TrialRun;
  /** The operation that later reads the wrong data, if all of that data expires. */
  readonly reader?: string;
  /** The two operations, in order, if the second also causes this outcome when it is sent right after the first has returned. */
  readonly overtaking?: readonly string[] | undefined;
}

/** Returns undefined if the run's outcome is allowed. `serial` has the runs of the allowed orders. */
export function suspectOf(check: Check, run: TrialRun, serial: readonly TrialRun[]): Suspect | undefined {
  if (run.failure !== undefined) return errorSuspect(check.name, run);
  const problem = check.problemOf(run, serial);
  return problem && named(check.name, run, problem);
}

/**
 * Whether the verdict on a run may depend on what the serial orders of other pairs show: what a refused request writes, and
 * which operations use Redis.
 */
export function dependsOnOtherPairs(
  check: Check,
  run: TrialRun,
  serial: readonly TrialRun[],
  problem: Problem | undefined,
): boolean {
  if (run.failure !== undefined) return false;
  const refused = run.results.filter(({ isRefused, value }) => isRefused || isRefusal(value));
  if (problem !== undefined) return refused.length > 0 || (problem.cacheMatches ?? []).length > 0;
  // A new refusal is a finding if the operation only reads, apart from what any refused request writes.
  const known = serial.flatMap(({ results }) => results).filter(({ isRefused }) => isRefused);
  const isNew = ({ operation, status = 0 }: Result): boolean =>
    !RETRY_STATUSES.has(status) && !known.some((one) => one.operation === operation);
  return (check.kind === 'pair' || check.kind === 'triple') && refused.some(isNew);
}

export function errorSuspect(name: string, run: TrialRun): Suspect {
  return { name, run, kind: 'error', differences: [], entries: [] };
}

/**
 * Failed assertions count only in a pair's check. An interruption may rightly break an assertion, and so may a third operation
 * that finds the stock used up. In a triple, an assertion is a response like any other.
 */
export function assertionSuspects({ name, kind }: Check, run: TrialRun): readonly Suspect[] {
  return kind === 'pair' ? assertionProblems(run).map((problem) => named(name, run, problem)) : [];
}

/**
 * Decides a suspect that differs from some serial orders only in keys that expire (its `cacheMatches`). Any other suspect is
 * returned as it is, and so is every suspect if no operation is known to use Redis.
 *
 * The suspect is harmless, and the result is undefined, if one of those orders differs only in cache entries that no later
 * operation reads. The trial is repeated for each operation that uses Redis, with that operation after it. They cannot share a
 * trial, because one of them may remove the entry that another would read.
 */
export async function withLaterReads(
  suspect: Suspect,
  check: Check,
  serial: readonly TrialRun[],
  baseline: Baseline,
  kind: BootKind,
): Promise<Suspect | undefined> {
  let harmlessSoFar = suspect.cacheMatches ?? [];
  if (harmlessSoFar.length === 0 || baseline.keyUsers.size === 0) return suspect;
  for (const later of baseline.keyUsers) {
    const run = await baseline.run({ ...suspect.run.trial, later }, kind);
    // This run has its own generated ids, so its own differences name the keys.
    const again = suspectOf(check, run, serial);
    if (again === undefined) continue;
    const onlyInCache = (again.cacheMatches ?? []).filter(({ differences }) =>
      differences.every((difference) => isDerived(difference, run.accesses)),
    );
    if (onlyInCache.length === 0) return suspect;
    const unread = onlyInCache.filter(
      ({ differences }) => !differences.some((one) => isRead(one, run.laterAccesses ?? [])),
    );
    // Keep the orders that this operation leaves harmless too. The matches of both runs share each order's `rows`.
    harmlessSoFar = harmlessSoFar.filter(({ nearest }) => unread.some((match) => match.nearest.rows === nearest.rows));
    if (harmlessSoFar.length === 0) return { ...suspect, reader: later };
  }
  return undefined;
}

/**
 * Finds out whether a race needs no overlap. A serial order waits for the background work of its first operation, so this runs
 * each order without that wait.
 * @param allowed The runs of the serial orders.
 */
export async function withOvertaking(
  suspect: Suspect,
  check: Check,
  allowed: readonly TrialRun[],
  baseline: Baseline,
): Promise<Suspect> {
  if (check.kind !== 'pair' || suspect.nearest === undefined) return suspect;
  for (const order of check.orders(suspect.run.trial.isAcross ?? false)) {
    const { operations } = order;
    if (!baseline.hasBackgroundWork(firstOf(operations))) continue;
    const run = await baseline.run({ ...order, timing: { delayMs: 0, pauseMs: 0 } }, 'fresh');
    if (run.failure === undefined && check.problemOf(suspect.run, [...allowed, run]) === undefined)
      return { ...suspect, overtaking: operations };
  }
  return suspect;
}

/** Warns of each server error in an allowed outcome, unless a serial order has it too. The data is right, so the service has refused with the wrong status. */
export function serverErrorWarnings({ kind }: Check, run: TrialRun, serial: readonly TrialRun[]): readonly string[] {
  if (kind !== 'pair') return [];
  const known = serial.flatMap(({ results }) => results);
  return run.results
    .filter(({ status = 0 }) => status >= 500 && status !== 503)
    .filter(({ operation, status }) => !known.some((one) => one.operation === operation && one.status === status))
    .map(
      ({ operation, status }) =>
        `${operation} was refused with status ${status}. The data is right, but consider a retry or status 409.`,
    );
}

/** Makes a suspect of a problem. Each entry gets the name of the check, or of the operation whose assertion failed. */
function named(name: string, run: TrialRun, problem: Problem): Suspect {
  return { ...problem, name, run, entries: problem.entries.map((part) => `${problem.operation ?? name}: ${part}`) };
}

type Named = Pick<Suspect, 'name' | 'kind' | 'entries'>;

/** Whether a suspect shows something that the known ones do not: other wrong data, or its check's first error. */
export function addsTo(known: readonly Named[], suspect: Named): boolean {
  if (suspect.kind === 'error') return !known.some(({ name, kind }) => kind === 'error' && name === suspect.name);
  return suspect.entries.some((entry) => !known.some(({ entries }) => entries.includes(entry)));
}
