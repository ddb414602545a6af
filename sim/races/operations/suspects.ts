// Applies the rule of `outcome/problems.ts` to the trials of a check.
import type { Baseline } from './baseline.js';
import type { Check } from './checks.js';
import { isDerived, isRead } from './outcome/cache-entries.js';
import { assertionProblems, type Problem } from './outcome/problems.js';
import type { BootKind } from './trials/lab.js';
import type { TrialRun } from './trials/trial.js';

/** A trial whose outcome is not allowed. Its `entries` can be added to `accept`, as in `pay + refund: orders.state`. */
export interface Suspect extends Problem {
  /** The name of its check, such as `pay + refund`. */
  readonly name: string;
  readonly run: TrialRun;
  /** The operation that later reads the wrong data, if all of that data expires. */
  readonly reader?: string;
}

export function suspectOf(check: Check, run: TrialRun, serial: readonly TrialRun[]): Suspect | undefined {
  if (run.failure !== undefined) return errorSuspect(check.name, run);
  const problem = check.problemOf(run, serial);
  return problem && named(check.name, run, problem);
}

export function errorSuspect(name: string, run: TrialRun): Suspect {
  return { name, run, kind: 'error', differences: [], entries: [] };
}

/**
 * Failed assertions count only in a pair's check. The other checks interrupt the operation, which may rightly break an
 * assertion.
 */
export function assertionSuspects({ name, kind }: Check, run: TrialRun): readonly Suspect[] {
  return kind === 'pair' ? assertionProblems(run).map((problem) => named(name, run, problem)) : [];
}

/**
 * Returns undefined if a suspect differs from a serial order only in cache entries that no later operation reads. The trial is
 * repeated for each later operation, because one of them may remove the entry that another would read.
 */
export async function withLaterReads(
  suspect: Suspect,
  check: Check,
  serial: readonly TrialRun[],
  baseline: Baseline,
  kind: BootKind,
): Promise<Suspect | undefined> {
  let unread = suspect.cacheMatches ?? [];
  if (unread.length === 0 || baseline.keyUsers.size === 0) return suspect;
  for (const later of baseline.keyUsers) {
    const run = await baseline.run({ ...suspect.run.trial, later }, kind);
    // This run has its own generated ids, so its own differences name the keys.
    const again = suspectOf(check, run, serial);
    if (again === undefined) continue;
    const derived = (again.cacheMatches ?? []).filter(({ differences }) =>
      differences.every((difference) => isDerived(difference, run.accesses)),
    );
    if (derived.length === 0) return suspect;
    const harmless = derived.filter(
      ({ differences }) => !differences.some((one) => isRead(one, run.laterAccesses ?? [])),
    );
    unread = unread.filter(({ nearest }) => harmless.some((match) => match.nearest.rows === nearest.rows));
    if (unread.length === 0) return { ...suspect, reader: later };
  }
  return undefined;
}

/** Warns of each server error in an allowed outcome, unless a serial order has it too. Such an error stands for a refusal. */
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

function named(name: string, run: TrialRun, problem: Problem): Suspect {
  return { ...problem, name, run, entries: problem.entries.map((part) => `${problem.operation ?? name}: ${part}`) };
}

/** Whether a suspect shows something that the known ones do not: other wrong data, or its check's first error. */
export function addsTo(known: readonly Pick<Suspect, 'name' | 'kind' | 'entries'>[], suspect: Suspect): boolean {
  if (suspect.kind === 'error') return !known.some(({ name, kind }) => kind === 'error' && name === suspect.name);
  return suspect.entries.some((entry) => !known.some(({ entries }) => entries.includes(entry)));
}
