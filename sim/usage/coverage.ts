import type { Usage } from '../properties/usage.js';

/** What the search for races tried in a hunt that passed. */
export interface RaceCoverage {
  /** The orders in which one request, job or background task is interrupted at a conflict. */
  readonly orders: { readonly tried: number; readonly total: number };
  /** The orders with a second interruption that the search derived from the most promising `orders`. `left` omits them. */
  readonly deeperOrders: { readonly tried: number; readonly total: number };
  /** The places at which a reset or a crash can end a connection. There are none without the fault `reset`. */
  readonly lostConnections: { readonly tried: number; readonly total: number };
  /** The replies of sinks that can come after their caller's timeout. There are none without the fault `reset`. */
  readonly lateReplies: { readonly tried: number; readonly total: number };
  /** Without a database, the search interrupts requests only at outside calls and file operations. */
  readonly hasDatabase: boolean;
  /** How many HTTP requests of the clients can overlap with another. */
  readonly requests: number;
  /** How many of the untried cases `faultMs` or `maxFaults` rules out. */
  readonly ruledOut: number;
  /** Describes up to 100 of the cases that were not tried, starting with those that are ruled out. */
  readonly left: readonly string[];
}

/** What the search knew when it planned a seed. Trials are given by `trialName`. */
export interface SearchFacts {
  readonly requests: readonly string[];
  readonly hasDatabase: boolean;
  readonly hasStatements: boolean;
  readonly unreadSchemas: readonly string[];
  /** Only their `lastNames`. */
  readonly trials: readonly string[];
  readonly impossible: readonly string[];
  /** The seed's own. */
  readonly trial?: string | undefined;
}

const LEFT_MAX = 100;
/** The kinds of trials that are too many to try them all, so the report does not list them as left. */
const EXTRA = /^(deep|call)\n/;
const UNREAD = 'unread ';
const NO_DATABASE = 'no database';

/** Blocks of seeds give the same trial the same name, so that it counts once. */
export function trialName(trial: { kind: string; description: string }, workload: number, number: number): string {
  return [trial.kind, trial.description, workload, number].join('\n');
}

function numberOf(name: string): number {
  return Number(name.slice(name.lastIndexOf('\n')));
}

function seriesOf(name: string): string {
  return name.slice(0, name.lastIndexOf('\n'));
}

/** Of the names that differ only in their number, keeps the last. It stands for all, because a long test has thousands. */
export function lastNames(names: readonly string[]): readonly string[] {
  const sorted = names.toSorted((a, b) => numberOf(a) - numberOf(b));
  return [...new Map(sorted.map((name) => [seriesOf(name), name])).values()];
}

export function recordSearch(usage: Usage, facts: SearchFacts, wasInjected: boolean): void {
  if (!facts.hasDatabase) usage.addNames('search', [NO_DATABASE]);
  else usage.addNames('search', [facts.hasStatements ? 'statements' : 'nothing']);
  usage.addNames(
    'search',
    facts.unreadSchemas.map((node) => UNREAD + node),
  );
  usage.addNames('concurrent-request', facts.requests);
  usage.addNames('trial', facts.trials);
  usage.addNames('impossible-trial', facts.impossible);
  if (wasInjected && facts.trial !== undefined) usage.addNames('tried', [facts.trial]);
}

/** Returns undefined if no seed took part in the search. */
export function coverageOf(usage: Usage): RaceCoverage | undefined {
  if (usage.names('search').length === 0) return undefined;
  const tried = new Set(usage.names('tried'));
  const trials = lastNames(usage.names('trial')).flatMap((last) =>
    Array.from({ length: numberOf(last) }, (_, index) => `${seriesOf(last)}\n${index + 1}`),
  );
  const count = (kind: string): RaceCoverage['orders'] => {
    const all = trials.filter((name) => name.startsWith(kind));
    return { tried: all.filter((name) => tried.has(name)).length, total: all.length };
  };
  const isLeft = (name: string): boolean => !tried.has(name) && !EXTRA.test(name);
  const impossible = usage.names('impossible-trial').filter(isLeft);
  const isImpossible = new Set(impossible);
  const open = trials.filter((name) => isLeft(name) && !isImpossible.has(name));
  const describe = (names: readonly string[]): string[] =>
    [...new Set(names.map((name) => name.split('\n')[1] ?? ''))].slice(0, LEFT_MAX / 2);
  return {
    orders: count('order'),
    deeperOrders: count('deep'),
    lostConnections: count('loss'),
    lateReplies: count('late'),
    hasDatabase: !usage.names('search').includes(NO_DATABASE),
    requests: usage.names('concurrent-request').length,
    ruledOut: impossible.length,
    left: [...describe(impossible), ...describe(open)],
  };
}

export function warningsOfSearch(usage: Usage): readonly string[] {
  const names = usage.names('search');
  if (names.join() === 'nothing') return ['the search for races saw no statement reach a database'];
  return names.filter((name) => name.startsWith(UNREAD)).map((name) => describeUnreadSchema(name.slice(UNREAD.length)));
}

export function describeUnreadSchema(node: string): string {
  return `Orrery could not read the schema of ${node} after the run, and assumed that all its statements conflict. Check for an open transaction that has locked or altered a table`;
}

function share({ tried, total }: RaceCoverage['orders'], one: string, many = `${one}s`): string {
  return `tried ${tried} of ${total} ${total === 1 ? one : many}`;
}

function describeOrders({ orders, requests }: RaceCoverage): string[] {
  const between = requests === 0 ? '' : `, between ${requests} requests`;
  const lines: string[] = [];
  if (orders.total > 0) lines.push(`${share(orders, 'order')} with one interruption${between}`);
  else if (requests > 0) lines.push(`found no conflicting statements between ${requests} concurrent requests`);
  const consequence = orders.total > 0 ? 'these orders are between other work' : 'no race was tested';
  if (requests === 0) lines.push(`no two requests overlapped over HTTP/1, so ${consequence}`);
  return lines;
}

export function describeCoverage(coverage: RaceCoverage): string[] {
  const { orders, deeperOrders, lostConnections, lateReplies, ruledOut, left } = coverage;
  const lines = coverage.hasDatabase || orders.total > 0 ? describeOrders(coverage) : [];
  if (lostConnections.total > 0) lines.push(share(lostConnections, 'lost connection'));
  if (lateReplies.total > 0) lines.push(share(lateReplies, 'late reply', 'late replies'));
  const untried = [orders, lostConnections, lateReplies].reduce((sum, { tried, total }) => sum + total - tried, 0);
  const open = untried - ruledOut;
  if (ruledOut > 0) lines.push(`skipped ${ruledOut} that would need a larger faultMs or maxFaults, such as ${left[0]}`);
  if (open > 0) lines.push(`left ${open} untried (raise \`seeds\` or --seeds), such as ${left.at(-1)}`);
  if (deeperOrders.total > 0) lines.push(`${share(deeperOrders, 'order')} with two interruptions`);
  return lines;
}
