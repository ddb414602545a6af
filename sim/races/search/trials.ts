// Collects the candidates of a workload and ranks them. A candidate starts at the rank of its tier. It drops for each similar
// one that comes before it, so that the first seeds try different things.
import { firstOf, groupBy, uniqueBy } from '../../../runtime/collections/lists.js';
import { TIER, type Candidate } from './candidate.js';
import { expiriesAt, expiriesOf } from './expiries.js';
import { interruptionsAt } from './interruptions.js';
import { withIoCalls } from './io-calls.js';
import { lossesOf } from './losses.js';
import { meetingsAt } from './meetings.js';
import type { SearchOptions } from './options.js';
import { Place } from './place.js';
import type { ClientRequest, ObservedRun, Routing, Statement, Timeline } from './timeline.js';
import { Workload, type Rivals } from './workload.js';

/** One run of the search. It repeats an observed run up to its first fault. */
export interface Trial extends Pick<Candidate, 'description' | 'faults'> {
  /**
   * `late` is a late reply of a sink, and `deep` an order with two interruptions. `call` is a hold at an I/O call of a service
   * with a database.
   */
  readonly kind: Candidate['kind'] | 'late' | 'deep' | 'call';
  readonly routing: Routing;
  /** Lower ranks are tried first. See `TIER`. */
  readonly rank: number;
  readonly isSpare?: boolean;
  /** When its first fault starts, at the latest. */
  readonly atUs: number;
  /** Set if it repeats another trial, so that the coverage must not count it. */
  readonly isUncounted?: boolean;
  /** Set if it holds one statement while other work runs. */
  readonly interruption?: HeldPlace | undefined;
}

/** The statement that a trial holds, and what runs meanwhile. */
export interface HeldPlace {
  readonly workload: Workload;
  readonly timeline: Timeline;
  readonly statement: Statement;
  readonly rivals: Rivals;
}

/** A candidate, with the observed run that it changes. */
interface Proposal extends Candidate {
  readonly timeline: Timeline;
  readonly interruption?: HeldPlace;
}

/** A poller repeats itself for as long as the run lasts. Only this many rounds with the same results count. */
const POLLS_MAX = 2;
/**
 * Each time this many candidates of one *family* have been ranked, the rest of it drop by one tier. That keeps a start-up or a
 * queue from crowding out the requests. All candidates during start-up are one family. The others are grouped by their kind,
 * their kind of work and their database.
 */
const FAMILY_SHARE = 12;

/** An observed run that failed by itself comes before all others. */
export const FAILED_RUN_RANK = TIER.first - 1;
/** How far a candidate drops for each earlier one of its group. */
export const REPEAT_PENALTY = 0.75;

/**
 * Derives the trials of a workload, most promising first. A trial's rank is its candidate's tier, plus a penalty for the
 * earlier candidates of its `group`, plus a smaller one for the better candidates of its family.
 */
export function trialsOf(workload: Workload): readonly Trial[] {
  const byTier = candidatesOf(workload).sort((a, b) => a.tier - b.tier);
  const distinct = uniqueBy(byTier, keyOf);
  const groups = groupBy(distinct, ({ group }) => group);
  const kept = [...groups.values()].flatMap(withoutRepeatedPolls);
  const families = groupBy(withRepeatsLater(kept.map((one) => ({ ...one, rank: one.tier }))), familyOf);
  const trials = [...families.values()].flatMap((family) =>
    family.map(({ kind, description, faults, rank, tier, timeline, statement, interruption }, index) => ({
      kind,
      interruption,
      description,
      faults,
      routing: timeline.routing,
      atUs: statement.endUs,
      rank: rank + index / FAMILY_SHARE,
      isSpare: tier >= TIER.spare,
    })),
  );
  return trials.sort(byRank);
}

/** The trials that hold a request at an I/O call while others run. */
export function ioTrialsOf(runs: readonly ObservedRun[], options: SearchOptions): readonly Trial[] {
  const workload = new Workload(withIoCalls(runs, options.clients), options, true);
  return workload.concurrentRequests.size === 0 ? [] : trialsOf(workload);
}

/** The trials that repeat the observed runs that failed by themselves. */
export function failedRunsOf({ timelines }: Workload): readonly Trial[] {
  const serial = { kind: 'order', description: 'one request at a time', faults: [], atUs: 0 } as const;
  const failed = timelines.filter(({ hasFailed }) => hasFailed);
  return failed.map(({ routing }) => ({ ...serial, routing, rank: FAILED_RUN_RANK }));
}

/** Sorts by rank, after each item has dropped by `penalty` for each better one of its group. */
export function withRepeatsLater<T extends { readonly group: string; readonly rank: number }>(
  items: readonly T[],
  penalty = REPEAT_PENALTY,
): T[] {
  const groups = groupBy(items.toSorted(byRank), ({ group }) => group);
  return [...groups.values()]
    .flatMap((group) => group.map((one, repeat) => ({ ...one, rank: one.rank + penalty * repeat })))
    .sort(byRank);
}

function familyOf({ kind, statement: { work, database, endUs }, timeline: { requests } }: Proposal): string {
  const isStartUp = requests[0] !== undefined && endUs < requests[0].startUs;
  return isStartUp ? 'start-up' : `${kind} ${work.kind} ${database}`;
}

/** Limits the candidates of background work. Two are alike if their statements, and the ones before, got the same replies. */
function withoutRepeatedPolls(group: readonly Proposal[]): readonly Proposal[] {
  if (firstOf(group).statement.work.kind !== 'background') return group;
  const rounds = groupBy(group, ({ statement: { chain, index } }) =>
    [chain[index - 1], chain[index]].map((one) => one?.accesses[0]?.reply?.text).join(),
  );
  return [...rounds.values()].flatMap((alike) => alike.slice(0, POLLS_MAX));
}

export function byRank(a: Pick<Trial, 'rank'>, b: Pick<Trial, 'rank'>): number {
  return a.rank - b.rank;
}

/**
 * Trials with the same key would be the same run. Observed runs are identical until two requests first wait together,
 * so the `order` counts only for a fault after that. Likewise, the choice of replicas counts only from the first
 * request on.
 */
function keyOf({ timeline: { routing, requests }, statement, faults, description }: Proposal): string {
  // The first request that waited for its turn together with another.
  const firstChoice = requests.find(({ batch }, index) => requests[index + 1]?.batch === batch);
  const hasStarted = (one: ClientRequest | undefined): boolean => one !== undefined && one.startUs <= statement.endUs;
  const order = hasStarted(firstChoice) && routing.order;
  const replicas = hasStarted(requests[0]) && routing.replicas;
  return JSON.stringify([order, replicas, faults ?? description]);
}

function candidatesOf(workload: Workload): Proposal[] {
  const proposals: Proposal[] = [];
  /** Candidates that need no rival are alike in all observed runs, so only the first run that has a group supplies it. */
  const suppliedGroups = new Set<string>();
  for (const timeline of workload.timelines) {
    for (const candidate of withRivals(timeline, workload)) proposals.push(candidate);
    if (workload.isIo) continue;
    const losses = workload.options.losesConnections ? lossesOf(timeline, workload) : [];
    const alone = [...expiriesOf(timeline, workload), ...losses].filter(({ group }) => !suppliedGroups.has(group));
    for (const { group } of alone) suppliedGroups.add(group);
    for (const candidate of alone) proposals.push({ ...candidate, timeline });
  }
  return proposals;
}

function withRivals(timeline: Timeline, workload: Workload): readonly Proposal[] {
  return timeline.statements
    .filter((statement) => !workload.isIdleWait(statement))
    .flatMap((statement) =>
      workload.rivalsOf(statement, timeline).flatMap((rivals) => {
        const place = new Place(workload, timeline, statement, rivals);
        const interruptions = interruptionsAt(place).map((one) => ({
          ...one,
          interruption: { workload, timeline, statement, rivals },
        }));
        const others = workload.isIo ? [] : [...meetingsAt(place), ...expiriesAt(place)];
        return [...interruptions, ...others].map((one) => ({ ...one, timeline }));
      }),
    );
}
