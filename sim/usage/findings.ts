import { nearest } from '../../runtime/parsing/did-you-mean.js';
import { coverageOf, warningsOfSearch, type RaceCoverage } from './coverage.js';
import type { Expectations, RuledOutFault } from './expectations.js';
import type { NameKind, PropertyFact, Usage } from '../properties/usage.js';

/** How often one kind of fault was injected in a hunt. */
export interface InjectedFaults {
  readonly count: number;
  /** The number of runs in which at least one such fault was injected. */
  readonly seeds: number;
}

/** The gaps in a hunt that found no failure, such as faults that were never injected. */
export interface Findings {
  /**
   * Faults that the user asked for but that the limits (`maxDown` or `maxDiskLost`) never allow. If there are any, the
   * hunt has not tested everything that the scenario intended.
   */
  readonly ruledOut: readonly RuledOutFault[];
  /** Faults that were never injected, properties that checked nothing, and names that matched nothing. */
  readonly warnings: readonly string[];
  readonly races?: RaceCoverage;
}

export const NO_FINDINGS: Findings = Object.freeze({ ruledOut: [], warnings: [] });

const NAMES_SHOWN_MAX = 8;

/** Compares a scenario's expectations with what its runs did. */
export function findingsOf(
  expected: Expectations,
  injected: Readonly<Record<string, InjectedFaults>>,
  usage: Usage,
): Findings {
  const isInjected = (fault: string): boolean => injected[fault] !== undefined;
  // An entry without a `name` says that a kind of fault cannot be generated at random. Drop the entry if a `scripted`
  // fault of that kind was injected anyway.
  const ruledOut = expected.ruledOut.filter(({ fault, name }) => name !== undefined || !isInjected(fault));
  const never = expected.faultKinds.filter((kind) => !isInjected(kind) && !ruledOut.some((one) => one.fault === kind));
  const unmatched = (kind: NameKind, names: readonly string[], text: string): readonly string[] => {
    const known = usage.names(kind);
    const unknown = names.filter((name) => !known.includes(name));
    return unknown.length === 0 ? [] : [`${text}: ${listNames(unknown, known, names)}`];
  };
  const warnings = [
    ...[...expected.properties, ...expected.lookouts].flatMap((property) =>
      warningsOfProperty(usage, property, expected.properties.includes(property)).map(
        (text) => `property ${property} ${text}`,
      ),
    ),
    ...expected.warnings,
    ...(never.length === 0 ? [] : [`faults never injected: ${never.join(', ')}`]),
    ...unmatched('fault-point', expected.faultPoints, 'fault points that no run reached'),
    ...unmatched('observation', expected.observations, 'faults wait for observations that no run emitted'),
    ...unmatched('message', expected.messages, 'faults wait for messages that no run sent between nodes'),
    ...warningsOfProcesses(expected, usage),
    ...warningsOfSearch(usage),
  ];
  const races = coverageOf(usage);
  return { ruledOut, warnings, ...(races && { races }) };
}

function warningsOfProcesses({ hasDefaultDelays }: Expectations, usage: Usage): readonly string[] {
  const hit = new Set(usage.names('hit'));
  const sentence = (kind: NameKind, text: string): readonly string[] => {
    const names = usage.names(kind).filter((name) => !hit.has(name));
    return names.length === 0 ? [] : [`${text}: ${listNames(names, [], [])}`];
  };
  return [
    ...sentence('probe', 'probes of features that cannot be simulated (the program continued without them)'),
    ...(hasDefaultDelays
      ? []
      : sentence('connection', 'connections that were never tested under a fault (run more seeds)')),
    ...(hasDefaultDelays
      ? []
      : sentence('file', 'files whose writes were never interrupted by a fault (run more seeds)')),
    ...sentence('unfired-timer', 'timers that were due after the end of a run (set healMs to wait for them)'),
    ...sentence(
      'periodic-timer',
      'periodic work was still going on at the end of a run (set healMs to reach what it does later, such as an expiry)',
    ),
    ...sentence('abandoned-await', 'awaits that had not finished when their process exited'),
    ...sentence(
      'idle-callback',
      'callbacks with an assertion never ran in any seed (make the client await them, or remove them)',
    ),
  ];
}

/** One sentence that names the fault and the limit that prevents it, and says how to raise that limit. */
export function describeRuledOut({ fault, name, reason }: RuledOutFault): string {
  return `${name === undefined ? fault : `fault "${name}" (${fault})`} can never be injected: ${reason}`;
}

/** @param mustCheck False for a `sometimes` property, which the hunt already reports if it is never reached. */
function warningsOfProperty(usage: Usage, property: string, mustCheck: boolean): readonly string[] {
  const facts = (fact: PropertyFact): readonly string[] => usage.factsOf(property, fact);
  const found = facts('finds-actor');
  const unfound = facts('asks-actor').filter((path) => !found.includes(path));
  const [nodes, actors] = [usage.names('node'), usage.names('actor')];
  const namedNodes = [...facts('asks-node'), ...facts('compares-node')];
  const unknownNodes = namedNodes.filter((node) => !nodes.includes(node));
  const unknownActors = misspelt(facts('compares-actor'), actors);
  const alwaysExcused = facts('excused').filter((name) => !facts('checked').includes(name));
  const sentence = (text: string, names: readonly string[], known: readonly string[]): readonly string[] =>
    names.length === 0 ? [] : [`${text}: ${listNames(names, known, names)}`];
  const warnings = [
    ...facts('mistake'),
    ...sentence('excused everything that it saw', alwaysExcused, []),
    ...sentence('looks for observations that no run emitted', unseenTypes(usage, property), usage.names('observation')),
    ...sentence('refers to nodes that no run had', unknownNodes, nodes),
    ...sentence('refers to actors that it never found', [...unfound, ...unknownActors], actors),
  ];
  const isIdle = mustCheck && warnings.length === 0 && hasCheckedNothing(usage, property);
  return isIdle ? ['checked nothing in any run'] : warnings;
}

/** @param property A name with its section, such as `always.movedOnce`. */
export function hasCheckedNothing(usage: Usage, property: string): boolean {
  return !isTripwire(usage, property) && usage.factsOf(property, 'exercised').length === 0;
}

/**
 * Returns the observation types to warn about. The property looks for these types, but no run emitted them. If the
 * property never saw any of its types, all are returned. Otherwise a missing type may just be rare. It is then only
 * returned if it resembles a type that did occur.
 */
function unseenTypes(usage: Usage, property: string): readonly string[] {
  const [seen, messages] = [usage.names('observation'), usage.names('message')];
  const watched = usage.factsOf(property, 'watches');
  const compared = usage.factsOf(property, 'compares-type');
  const named = watched.length > 0 ? watched : compared;
  const all = [...new Set([...watched, ...compared])];
  if (!isTripwire(usage, property) && named.length > 0 && !named.some((type) => seen.includes(type))) return named;
  // Code like `type === 'vote'` may be testing the type of a message and not of an observation. Do not report such a
  // string if a message of that type was sent.
  const suspects = all.filter((type) => watched.includes(type) || !messages.includes(type));
  return suspects.filter((type) => {
    const siblings = watched.includes(type) ? all : compared;
    const others = seen.filter((other) => !siblings.includes(other));
    return !seen.includes(type) && isTypoOf(type, nearest(type, others));
  });
}

function isTripwire(usage: Usage, property: string): boolean {
  return usage.factsOf(property, 'tripwire').length > 0;
}

function misspelt(names: readonly string[], known: readonly string[]): readonly string[] {
  return names.filter((name) => !known.includes(name) && nearest(name, known) !== undefined);
}

const TYPO_LENGTH_MAX = 2;

/** Related types often share most of their name, as `lease-lost` and `lease-kept` do. A typo differs in a letter or two. */
function isTypoOf(name: string, meant: string | undefined): boolean {
  if (meant === undefined) return false;
  const [given, wanted] = [name.toLowerCase(), meant.toLowerCase()];
  const shorter = Math.min(given.length, wanted.length);
  let head = 0;
  while (head < shorter && given[head] === wanted[head]) head++;
  let tail = 0;
  while (head + tail < shorter && given.at(-1 - tail) === wanted.at(-1 - tail)) tail++;
  return Math.max(given.length, wanted.length) - head - tail <= TYPO_LENGTH_MAX;
}

/** @param taken Names not to suggest, because the user has already written them. */
function listNames(names: readonly string[], known: readonly string[], taken: readonly string[]): string {
  const candidates = known.filter((name) => !taken.includes(name));
  const shown = names.slice(0, NAMES_SHOWN_MAX).map((name) => {
    const meant = nearest(name, candidates);
    return `${JSON.stringify(name)}${meant === undefined ? '' : ` (did you mean ${JSON.stringify(meant)}?)`}`;
  });
  return [...shown, ...(names.length > shown.length ? [`and ${names.length - shown.length} more`] : [])].join(', ');
}
