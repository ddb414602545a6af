import type { NameKind, Usage } from '../properties/usage.js';
import { coverageOf, warningsOfSearch, type RaceCoverage } from './coverage.js';
import type { Expectations, RuledOutFault } from './expectations.js';
import type { InjectedFaults } from './fault-totals.js';
import { applyOptions, decideFinding, describeFindings } from './findings.js';
import type { Extent, Finding, FindingKind, FindingOptions, Noticed } from './findings.js';
import { findingsOfProperties } from './property-findings.js';
import { unstartedFaults } from './scripted-faults.js';
import { withSuggestion } from './spelling.js';

/** What a hunt did not test. Apart from `sometimes` properties, this is only reported if no seed failed. */
export interface HuntFindings {
  /** Every finding that was not accepted. The hunt is vacuous if one has `isFailure`. */
  readonly findings: readonly Finding[];
  /** Faults that the scenario names, but that its limits (`maxDown` or `maxDiskLost`) never allow. */
  readonly ruledOut: readonly RuledOutFault[];
  /** The `findings` as sentences, including failures, except for ruled-out faults and `sometimes` properties. */
  readonly warnings: readonly string[];
  /** What the search for races tried, if the scenario has a database. */
  readonly races?: RaceCoverage;
}

/** What the runs of a hunt did. */
export interface Evidence extends Extent {
  readonly usage: Usage;
  readonly faults: Readonly<Record<string, InjectedFaults>>;
  /** The `sometimes` properties that should have been reached, and were not. */
  readonly missing: readonly string[];
  readonly isOutOfTime?: boolean;
}

/**
 * Compares a scenario's expectations with what its runs did.
 * @param expected Undefined if the runs cannot be compared with it, as in a shard or after a failed seed.
 */
export function findingsOf(
  expected: Expectations | undefined,
  evidence: Evidence,
  { accept: acceptedNow = [], failOnWarnings }: FindingOptions,
): HuntFindings {
  const { usage, faults, seeds } = evidence;
  const accept = [...acceptedNow, ...(expected?.accept ?? [])];
  // An entry without a `name` says that a kind of fault cannot be generated at random. Drop the entry if a `scripted`
  // fault of that kind was injected anyway.
  const ruledOut = (expected?.ruledOut ?? []).filter(({ fault, name }) => name !== undefined || !(fault in faults));
  const gaps =
    expected === undefined
      ? []
      : [
          ...findingsOfProperties(expected, usage, seeds),
          ...expected.noticed,
          ...findingsOfFaults(expected, evidence),
          ...findingsOfProcesses(expected, usage),
        ];
  const noticed = [...findingsOfSeeds(evidence), ...ruledOut.map(findingOfRuledOut), ...gaps];
  const decided = noticed.map((one) => decideFinding(one, evidence));
  const races = expected && coverageOf(usage);
  return {
    findings: applyOptions(decided, { accept, failOnWarnings }),
    ruledOut,
    warnings: describeFindings(gaps.filter(({ name }) => !accept.includes(name))),
    ...(races && { races }),
  };
}

function findingsOfSeeds({ seeds, missing, isOutOfTime = false }: Evidence): readonly Noticed[] {
  if (seeds === 0 && isOutOfTime)
    return [{ kind: 'no-seeds', name: 'time-budget', problem: 'the time budget ended before the first seed' }];
  const count = `${seeds} ${seeds === 1 ? 'seed' : 'seeds'}`;
  return missing.map((name) => ({
    kind: 'idle-check',
    name,
    problem: `sometimes ${name}: never reached in ${count}. Run more seeds, or change the workload or the faults`,
  }));
}

function findingOfRuledOut({ fault, name, reason }: RuledOutFault): Noticed {
  const problem = `${name === undefined ? fault : `fault "${name}" (${fault})`} can never be injected: ${reason}`;
  return { kind: 'ruled-out-fault', name: name ?? fault, problem };
}

function findingsOfFaults(expected: Expectations, { usage, faults }: Evidence): readonly Noticed[] {
  const { ruledOut, faultKinds, hasOwnFaults } = expected;
  const idle = hasOwnFaults ? 'idle-fault' : 'advice';
  const undrawn = faultKinds.filter(({ name }) => !(name in faults) && !ruledOut.some(({ fault }) => fault === name));
  const unmatched = (kind: NameKind, names: readonly string[], problem: string): readonly Noticed[] => {
    const known = usage.names(kind);
    const unknown = names.filter((name) => !known.includes(name));
    return unknown.map((name) => ({ kind: idle, name, problem, subject: withSuggestion(name, known, names) }));
  };
  return [
    ...undrawn.map(({ name, kind }) => ({
      kind,
      name: kind === 'advice' ? 'default-faults' : name,
      problem: kind === 'undrawn-fault' ? 'faults that no seed drew (run more seeds)' : 'faults never injected',
      subject: name,
    })),
    ...unstartedFaults(expected, usage).map((name): Noticed => ({
      kind: idle,
      name,
      problem: 'planned faults that never started',
      subject: JSON.stringify(name),
    })),
    ...unmatched('fault-point', expected.faultPoints, 'fault points that no run reached'),
    ...unmatched('observation', expected.observations, 'faults wait for observations that no run emitted'),
    ...unmatched('message', expected.messages, 'faults wait for messages that no run sent between nodes'),
  ];
}

function findingsOfProcesses({ hasDefaultDelays }: Expectations, usage: Usage): readonly Noticed[] {
  const hit = new Set(usage.names('hit'));
  const list = (kind: FindingKind, of: NameKind, problem: string, name?: string): readonly Noticed[] =>
    usage
      .names(of)
      .filter((subject) => !hit.has(subject))
      .map((subject) => ({ kind, name: name ?? lineOf(subject), problem, subject: JSON.stringify(subject) }));
  const advise = (name: string, of: NameKind, problem: string): readonly Noticed[] => list('advice', of, problem, name);
  const untouched = [
    ...advise('connections', 'connection', 'connections that were never tested under a fault (run more seeds)'),
    ...advise('files', 'file', 'files whose writes were never interrupted by a fault (run more seeds)'),
  ];
  return [
    ...advise('probes', 'probe', 'probes of features that cannot be simulated (the program continued without them)'),
    ...(hasDefaultDelays ? [] : untouched),
    ...advise('timers', 'unfired-timer', 'timers that were due after the end of a run (set healMs to wait for them)'),
    ...advise(
      'periodic-work',
      'periodic-timer',
      'periodic work was still going on at the end of a run (set healMs to reach what it does later, such as an expiry)',
    ),
    ...advise('open-work', 'abandoned-await', 'awaits that had not finished when their process exited'),
    ...findingsOfErrors(usage),
    ...list(
      'wrong-address',
      'wrong-address',
      'real nodes could not connect, unless a proxy or a port mapping lies between them',
      'peer-addresses',
    ),
    ...list(
      'idle-check',
      'idle-callback',
      'callbacks with an assertion never ran in any seed (make the client await them, or remove them)',
    ),
    ...warningsOfSearch(usage).map((problem): Noticed => ({ kind: 'advice', name: 'race-search', problem })),
  ];
}

/** Reports each line once, with the lowest seed in which its work threw. */
function findingsOfErrors(usage: Usage): readonly Noticed[] {
  const errors = usage.names('unawaited-error').map((entry) => {
    const at = entry.lastIndexOf('\t');
    return { error: entry.slice(0, at), seed: Number(entry.slice(at + 1)) };
  });
  const problem = 'work that the client did not await threw (await it or catch the error)';
  const firsts = new Map<string, Noticed>();
  for (const { error, seed } of errors.sort((left, right) => left.seed - right.seed)) {
    const [name, subject] = [lineOf(error), `${JSON.stringify(error)} in seed ${seed}`];
    if (!firsts.has(name)) firsts.set(name, { kind: 'unawaited-error', name, problem, subject });
  }
  return [...firsts.values()];
}

/** The file name and line in a place such as `client at test/shop.test.js:9 (…)`. They are the same in any folder. */
function lineOf(place: string): string {
  return /[^\s/\\]+:\d+/.exec(place)?.[0] ?? place;
}
