// The result of a test with `operations`, as plain data. A hunt's threads and shards each give one, and they add up to the whole.
import { firstOf, groupBy, type NonEmpty } from '../../../../runtime/collections/lists.js';
import type { Gap } from '../gaps.js';
import { pairsWithin } from '../outcome/check-names.js';
import { addsTo } from '../suspects.js';
import type { Finding } from './finding.js';

/** What was tried for one check. */
export interface Coverage {
  readonly trials: number;
  /** The trials in which the operation never got to the place of its interruption. */
  readonly missed: number;
  /** How many of the trials were deep orders, and how many further ones the budget left out. */
  readonly deep: number;
  readonly untried: number;
  readonly usedFreshBoots: boolean;
}

export interface SearchResult {
  readonly operations: readonly string[];
  readonly hasReplicas: boolean;
  /** The names of all checks of the test in their order, including those that other shards run. */
  readonly checks: readonly string[];
  /** How many triples of operations conflict. Only some of them have a check. */
  readonly conflictingTriples: number;
  /** The names of the most promising triples that have no check. */
  readonly untriedTriples: readonly string[];
  /** Each finding and each gap fails the test. */
  readonly findings: readonly Finding[];
  readonly gaps: readonly Gap[];
  readonly warnings: readonly string[];
  /** The entries of `accept` that have matched nothing. */
  readonly unusedEntries: readonly string[];
  /** By the name of the check. */
  readonly coverage: Readonly<Record<string, Coverage>>;
  /** The checks whose findings the test's `accept` list suppressed. */
  readonly acceptedChecks: readonly string[];
  /** The operations that succeeded and reached a server. Empty unless the search has ended. */
  readonly tested: readonly string[];
  readonly trials: number;
  readonly boots: number;
  /** Where the search was, if it was stopped before its end. */
  readonly stoppedAt?: string | undefined;
}

type Failure = { readonly name: string; readonly kind?: string };

/** Adds up the results of searches that have shared the checks of one test. What several have found is listed once. */
export function mergeResults(parts: Readonly<NonEmpty<SearchResult>>): SearchResult {
  const union = (read: (part: SearchResult) => readonly string[]): string[] => [...new Set(parts.flatMap(read))];
  const checks = union((part) => part.checks);
  const inOrder = <Item extends { readonly name: string }>(items: readonly Item[]): Item[] =>
    items.toSorted((a, b) => checks.indexOf(a.name) - checks.indexOf(b.name));
  const failures = parts.flatMap((part) => [...part.findings, ...part.gaps]);
  const counts = ({ name }: { readonly name: string }): boolean => !hasFailedPair(name, failures);
  const findings: Finding[] = [];
  // A shard reports a failed assertion only once, so its triple may stand for later checks too.
  for (const finding of inOrder(parts.flatMap((part) => part.findings)))
    if ((counts(finding) || finding.kind === 'assertion') && addsTo(findings, finding)) findings.push(finding);
  const gaps = groupBy(inOrder(parts.flatMap((part) => part.gaps).filter(counts)), ({ entries }) =>
    JSON.stringify(entries),
  );
  return {
    ...firstOf(parts),
    checks,
    findings,
    gaps: [...gaps.values()].map(firstOf),
    warnings: union((part) => part.warnings),
    unusedEntries: firstOf(parts).unusedEntries.filter((entry) =>
      parts.every((one) => one.unusedEntries.includes(entry)),
    ),
    coverage: Object.fromEntries(
      parts.flatMap((part) => Object.entries(part.coverage)).filter(([name]) => counts({ name })),
    ),
    acceptedChecks: union((part) => part.acceptedChecks),
    tested: union((part) => part.tested),
    trials: parts.reduce((sum, { trials }) => sum + trials, 0),
    boots: parts.reduce((sum, { boots }) => sum + boots, 0),
    stoppedAt: parts.find(({ stoppedAt }) => stoppedAt !== undefined)?.stoppedAt,
  };
}

/**
 * Whether a check is a triple, and one of its pairs has failed. It would only show that failure again. A failed assertion does not
 * count: only the first check that finds it reports it, and which check that is depends on the shards.
 */
export function hasFailedPair(name: string, failures: readonly Failure[]): boolean {
  const pairs = pairsWithin(name);
  return failures.some((failure) => pairs.includes(failure.name) && failure.kind !== 'assertion');
}

/** Whether the search has ended without a failure, although it had nothing to try. */
export function isEmpty({ findings, gaps, tested, checks, stoppedAt }: SearchResult): boolean {
  return stoppedAt === undefined && findings.length + gaps.length === 0 && (tested.length === 0 || checks.length === 0);
}

export function hasPassed(result: SearchResult): boolean {
  return result.findings.length + result.gaps.length === 0 && result.stoppedAt === undefined && !isEmpty(result);
}
