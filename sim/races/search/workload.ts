// Finds the *rivals* of a statement: the other requests, jobs and pollers that could run while it is held. If a client
// sends A and B together, B is a rival of each statement of A. If it sends B only after A's response, B is not.
//
// There are two kinds. A *request rival* waits for its turn, so the hold lasts for a number of turns. A *background
// rival*, such as a poller, runs by the clock, so the hold lasts until its next *round*: one burst of its statements.
// Lengths of holds are generous estimates from the observed runs. Too short a hold misses the race.
import { conflicts, endsTransaction, isWrite } from '../access/conflicts.js';
import { withoutIds } from '../../faults/aiming/activity.js';
import { httpCallOf, type HoldParams } from '../ordering/messages.js';
import { countUpTo, firstOf, groupBy, itemAt, lastOf, uniqueBy } from '../../../runtime/collections/lists.js';
import type { SearchOptions } from './options.js';
import { timelineOf, type ClientRequest, type ObservedRun, type Statement, type Timeline } from './timeline.js';

/** Other work that can run while a statement is held. */
export interface Rivals {
  /** `background` if the last rival is a job or a poller. Some requests may run before it. */
  readonly kind: 'requests' | 'background';
  /** For descriptions, such as `POST /a and POST /b`. */
  readonly names: string;
  /** The requests among them, in the order of their turns. */
  readonly requests: readonly ClientRequest[];
  /** The statements of all these rivals, in any observed run. */
  readonly statements: readonly Statement[];
  /** The statements of the last rival, in any observed run. They are all that the rivals "B and C" add to the rival "B". */
  readonly added: readonly Statement[];
  /** The last rival's statements in this run. */
  readonly last: readonly Statement[];
  /**
   * The time in the observed run that corresponds to the start of the hold. If this is 100 ms, a statement of `last`
   * that was observed at 130 ms is expected 30 ms into the hold.
   */
  readonly fromUs: number;
  /** How long the hold may have to last until the rivals have ended or blocked. */
  readonly forMs: number;
  /** What ends the hold before `forMs` has passed. */
  readonly params: HoldParams & { readonly quietMs: number };
}

/** Up to this many requests run during one interruption. More run only to reach the first one that conflicts. */
const REQUESTS_MAX = 4;
/** How far the search looks from a statement, so that its cost stays linear. */
export const NEARBY_STATEMENTS = 100;
const RIVAL_STATEMENTS_MAX = 4 * NEARBY_STATEMENTS;
/**
 * A shape is *routine* if most routes send it, as they do a session lookup. It needs 60% of all routes. It also needs 80% of
 * the count of the most widely used shape: if 10 routes send that one, it needs 8.
 */
const ROUTINE_SHARE = Object.freeze({ ofRoutes: 0.6, ofMost: 0.8 });
/**
 * A client that sleeps for longer after a response is waiting for the background work to finish. A longer pause between two
 * statements also ends a round.
 */
const SLEEP_MAX_US = 1_000_000;
/** A rerun draws new latencies, so a rival may take this many times its observed duration. */
const SLOWDOWN_MAX = 1.5;
/** Margins in round trips (`settleMs`). A rival's pool may have to open a connection and log in first. */
const MARGIN_TRIPS = Object.freeze({ perRequest: 6, perRound: 4, silence: 2 });

/** Names a statement's work for a description, such as `POST /orders/*` or `background work`. */
export function nameOf({ work, request }: Statement): string {
  return work.kind === 'request' ? (request?.route ?? 'a request') : withoutIds(work.label);
}

/** What the observed runs of one workload show together. A request often takes another path when it runs second. */
export class Workload {
  readonly timelines: readonly Timeline[];
  /** The ids of the requests that can run at the same time as another. */
  readonly concurrentRequests: ReadonlySet<string>;
  /** The ids of two requests, joined by a newline, if neither request needs the other's response. */
  private readonly overlaps = new Set<string>();
  /** By request id: the different statements that it sent in any observed run. */
  private readonly footprints = new Map<string, readonly Statement[]>();
  /** By route: its longest duration, and its longest time without a statement. */
  private readonly paces = new Map<string, { readonly durationMs: number; readonly silenceMs: number }>();
  private readonly routineShapes = new Set<string>();

  /** @param isIo Whether the statements of these runs are I/O calls (`io-calls.ts`). */
  constructor(
    runs: readonly ObservedRun[],
    readonly options: SearchOptions,
    readonly isIo = false,
  ) {
    this.timelines = runs.map((run) => timelineOf(run, options.clients));
    const requests = this.timelines.flatMap((timeline) => timeline.requests);
    for (const [id, copies] of groupBy(requests, (request) => request.id)) {
      const sent = copies.flatMap(({ statements }) => statements);
      const different = uniqueBy(sent, ({ shape, touches }) => JSON.stringify([shape, touches]));
      this.footprints.set(id, different.slice(0, RIVAL_STATEMENTS_MAX));
    }
    for (const request of requests) this.notePace(request);
    this.noteRoutineShapes(requests);
    for (const timeline of this.timelines) this.noteOverlaps(timeline.requests);
    this.concurrentRequests = new Set([...this.overlaps].flatMap((pair) => pair.split('\n')));
  }

  /** Whether most routes send it, as they do for sessions and audit logs. Such conflicts are tried later. */
  isRoutine({ shape, work, accesses }: Statement): boolean {
    // Every transaction ends with the same shape, `COMMIT`, but each commit applies its own writes.
    return work.kind === 'request' && !endsTransaction(firstOf(accesses)) && this.routineShapes.has(shape);
  }

  /** Whether a Redis command waits for data, as a blocking pop does. Such a command takes effect at its reply. */
  isIdleWait({ database, reply, message }: Statement): boolean {
    const { pipelined, settleMs } = this.options;
    const isAnsweredSoon = reply !== undefined && reply.atUs - message.atUs <= settleMs * 1000;
    return pipelined.has(database) && !isAnsweredSoon;
  }

  /** Each result is one choice of what runs during a hold. */
  rivalsOf(statement: Statement, timeline: Timeline): readonly Rivals[] {
    const requests = this.requestRivals(statement, timeline);
    const allConcurrent = requests.findLast((rivals) =>
      rivals.requests.every((one) => this.overlap(statement.request, one)),
    );
    return [
      ...requests,
      ...this.backgroundRivals(statement, timeline, undefined),
      // A poller may have to see the other requests' work while the held one is unfinished.
      ...(allConcurrent ? this.backgroundRivals(statement, timeline, allConcurrent) : []),
    ];
  }

  /** The next request, the next two, and so on, as far as they can start while the statement is held. */
  private requestRivals(statement: Statement, { requests }: Timeline): readonly Rivals[] {
    const { work, request, message } = statement;
    // How many requests had their turn before the statement. The others follow from this index on.
    const started = countUpTo(requests, ({ startUs }) => startUs, message.atUs);
    const next = requests.slice(started, started + REQUESTS_MAX);
    const prefixes = (list: readonly ClientRequest[]): Rivals[] =>
      list.map((_, index) => this.turnsOf(statement, list.slice(0, index + 1)));
    const isInRequest = work.kind === 'request' && request !== undefined;
    const concurrent = isInRequest ? next.filter((other) => this.overlap(request, other)) : [];
    if (isInRequest && !isUnawaited(statement)) {
      // A batch is the requests that waited for their turn together. If its first conflicting request lies beyond
      // `next`, add one choice that runs all requests up to that one.
      const batch = requests.slice(started, started + NEARBY_STATEMENTS).filter((one) => one.batch === request.batch);
      const firstConflict = batch.findIndex(({ id }) => this.footprintOf(id).some((one) => conflicts(statement, one)));
      const distant = firstConflict < REQUESTS_MAX ? [] : [this.turnsOf(statement, batch.slice(0, firstConflict + 1))];
      return [...prefixes(concurrent), ...distant];
    }
    // No response waits for this statement, so later requests can overtake it too, up to one that waits for it on purpose.
    const overtaking = takeUntil(next, (other) => this.waitsForBackground(other));
    return prefixes(next.slice(0, Math.max(concurrent.length, overtaking.length)));
  }

  /**
   * Whether the client paused before this request to let background work finish. That is assumed after a long sleep,
   * and after any sleep before a request that only reads, such as a test's final check.
   */
  private waitsForBackground({ message, statements }: ClientRequest): boolean {
    const { sleptUs } = httpCallOf(message);
    return sleptUs > SLEEP_MAX_US || (sleptUs > 0 && statements.every((one) => !isWrite(one) || this.isRoutine(one)));
  }

  private footprintOf(requestId: string): readonly Statement[] {
    // After an interruption, a client may send a request that no serial run has.
    return this.footprints.get(requestId) ?? [];
  }

  /** The rivals in which these requests take their turns. */
  turnsOf({ message }: Statement, requests: readonly ClientRequest[]): Rivals {
    const { settleMs } = this.options;
    const paces = requests.map(({ route }) => this.paces.get(route) ?? { durationMs: 0, silenceMs: 0 });
    const lastRequest = lastOf(requests);
    const marginMs = MARGIN_TRIPS.perRequest * settleMs;
    // The last rival cannot start before its client has sent it, nor before the other rivals have had their turns.
    const untilSentMs = Math.max(0, lastRequest.message.atUs - message.atUs) / 1000;
    const lastStartsAfterUs = Math.max(untilSentMs * 1000, lastRequest.startUs - firstOf(requests).startUs);
    const firstRoutes =
      requests.length > 2 ? [`${requests.length - 1} requests`] : requests.slice(0, -1).map(({ route }) => route);
    return {
      kind: 'requests',
      names: [...firstRoutes, lastRequest.route].join(' and '),
      fromUs: lastRequest.startUs - lastStartsAfterUs,
      requests,
      statements: requests.flatMap(({ id }) => this.footprintOf(id)),
      added: this.footprintOf(lastRequest.id),
      last: lastRequest.statements,
      forMs: paces.reduce((sum, { durationMs }) => sum + SLOWDOWN_MAX * durationMs + marginMs, untilSentMs),
      params: {
        requests: requests.length,
        quietMs: Math.ceil(Math.max(...paces.map(({ silenceMs }) => silenceMs)) + MARGIN_TRIPS.silence * settleMs),
      },
    };
  }

  /** The next round of each conflicting job or poller. With `after`, those requests run first during the same hold. */
  private backgroundRivals(statement: Statement, { statements }: Timeline, after: Rivals | undefined): Rivals[] {
    const { settleMs, holdMaxMs } = this.options;
    const { atUs } = statement.message;
    const fromUs = atUs + (after?.forMs ?? 0) * 1000;
    // If a request is held, include rounds beyond the longest hold, such as a poll 60 s later. They cannot be tried,
    // but the coverage report of a passing test then lists them as left out.
    const isInReach = ({ message }: Statement): boolean =>
      statement.work.kind === 'request' || message.atUs < atUs + holdMaxMs * 1000;
    // The first statement at or after `fromUs`.
    const first = countUpTo(statements, ({ message }) => message.atUs, fromUs - 1);
    const needsNoTurn = ({ work, request, index }: Statement): boolean => {
      // Work can race with itself only if it does not await the held statement.
      if (work.id === statement.work.id) return isUnawaited(statement);
      // Pollers run without any request. So does a job's first statement, which is the poll that found the job.
      if (request === undefined || (work.kind === 'job' && index === 0)) return true;
      // The remaining work of a request that has already had its turn.
      return after === undefined && request.startUs <= atUs;
    };
    const others = statements
      .slice(first, first + RIVAL_STATEMENTS_MAX)
      .filter((other) => other !== statement && isInReach(other))
      .filter((other) => needsNoTurn(other) && !this.isIdleWait(other) && conflicts(statement, other));
    // Keep one rival for each work, and then only one of the works that send the same shape from the same node.
    const firstOfEachWork = uniqueBy(others, ({ work }) => work.id);
    return uniqueBy(firstOfEachWork, ({ work, shape }) => `${work.node} ${shape}`).map((other) => {
      const round = roundOf(other);
      const forMs = Math.ceil((lastOf(round).endUs - atUs) / 1000 + MARGIN_TRIPS.perRound * settleMs);
      return {
        kind: 'background',
        names: after === undefined ? nameOf(other) : `${after.names} and ${nameOf(other)}`,
        requests: after?.requests ?? [],
        statements: round,
        added: round,
        last: round,
        fromUs: atUs,
        forMs,
        params: after === undefined ? { quietMs: forMs, aloneMs: forMs } : { quietMs: after.params.quietMs },
      };
    });
  }

  /** Whether two requests can run at the same time. */
  private overlap(a: ClientRequest | undefined, b: ClientRequest): boolean {
    return a !== undefined && (this.overlaps.has(`${a.id}\n${b.id}`) || this.overlaps.has(`${b.id}\n${a.id}`));
  }

  private noteOverlaps(requests: readonly ClientRequest[]): void {
    for (const [index, { id, endUs, message }] of requests.entries())
      for (const later of requests.slice(index + 1, index + 1 + REQUESTS_MAX)) {
        const { atUs, sleptUs } = httpCallOf(later.message);
        // Apart from a sleep, the client made the later call before it had the earlier response, or it is another client.
        const isIndependent = atUs - sleptUs < endUs || later.message.nodeIndex !== message.nodeIndex;
        if (isIndependent && atUs < endUs + this.options.holdMaxMs * 1000) this.overlaps.add(`${id}\n${later.id}`);
      }
  }

  private noteRoutineShapes(requests: readonly ClientRequest[]): void {
    const own = requests.flatMap(({ statements }) => statements.filter(({ work }) => work.kind === 'request'));
    const byShape = groupBy(own, ({ shape }) => shape);
    const routeCounts = [...byShape].map(([shape, all]) => [shape, new Set(all.map(nameOf)).size] as const);
    const most = routeCounts.reduce((max, [, count]) => Math.max(max, count), 0);
    const routesMin = Math.max(2, ROUTINE_SHARE.ofRoutes * this.paces.size, ROUTINE_SHARE.ofMost * most);
    for (const [shape, count] of routeCounts) if (count >= routesMin) this.routineShapes.add(shape);
  }

  private notePace({ route, startUs, endUs, statements }: ClientRequest): void {
    const { durationMs = 0, silenceMs = 0 } = this.paces.get(route) ?? {};
    const timesUs = [...statements.map(({ message }) => message.atUs).filter((atUs) => atUs < endUs), endUs];
    const gapsMs = timesUs.map((atUs, index) => (atUs - (timesUs[index - 1] ?? startUs)) / 1000);
    this.paces.set(route, {
      durationMs: Math.max(durationMs, (endUs - startUs) / 1000),
      silenceMs: gapsMs.reduce((longest, gapMs) => Math.max(longest, gapMs), silenceMs),
    });
  }
}

/**
 * Whether a statement's work did not wait for each reply: it went on before this statement's reply, or sent this one before the
 * previous reply.
 */
function isUnawaited({ work, chain, index, endUs, message }: Statement): boolean {
  const wentOn = [work.ended, chain[index + 1]?.message].some((event) => event !== undefined && event.atUs < endUs);
  const previous = chain[index - 1];
  return wentOn || (previous !== undefined && previous.endUs > message.atUs);
}

/** A statement and those after it, until its work pauses or its background loop repeats it. */
export function roundOf({ chain, index, shape, work }: Statement): readonly Statement[] {
  const rest = chain.slice(index, index + NEARBY_STATEMENTS);
  return takeUntil(rest, (one, n) => {
    if (n === 0) return false;
    const isRepeat = work.kind === 'background' && one.shape === shape;
    return isRepeat || one.endUs > itemAt(rest, n - 1).endUs + SLEEP_MAX_US;
  });
}

/** The items before the first one for which `isEnd` is true. */
function takeUntil<T>(items: readonly T[], isEnd: (item: T, index: number) => boolean): readonly T[] {
  const end = items.findIndex(isEnd);
  return end < 0 ? items : items.slice(0, end);
}
