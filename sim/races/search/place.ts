// A *place* is a statement at which its work can be held, together with the *rivals*: the work that would run
// meanwhile. An example is "A's UPDATE, while B runs". `interruptions.ts`, `meetings.ts` and `expiries.ts` decide what
// to try at each place. This class answers their questions about conflicts, and builds their faults and candidates.
//
// A statement's `chain` is all statements of its work, and its *round* is the rest of that chain up to a pause.
import { conflicts, isWrite, leavesTransactionOpen } from '../access/conflicts.js';
import { countKey, holdFault, type HoldParams, type Message } from '../ordering/messages.js';
import type { PlannedFault } from '../../faults/plan.js';
import { firstOf, lastOf } from '../../../runtime/collections/lists.js';
import { shortName, type Candidate } from './candidate.js';
import type { Statement, Timeline } from './timeline.js';
import { nameOf, NEARBY_STATEMENTS, roundOf, type Rivals, type Workload } from './workload.js';

/**
 * By how many tiers a candidate drops: if its statement is routine, if its requests only set up or check the concurrent ones
 * (an *aside*), and for each rival after the first.
 */
const PENALTY = Object.freeze({ routine: 1, aside: 0.5, furtherRival: 0.5 });
const PENALISED_RIVALS_MAX = 3;

/** One statement of an observed run, with one choice of rivals. */
export class Place {
  /** Whether the statement conflicts with any statement of the rivals. */
  readonly isConflict: boolean;
  /** Whether the longest hold gives the rivals time to send their conflicting statements. */
  private readonly isReachable: boolean;
  /** The earlier statements of the same work. For a background poll, only those since it last sent the same read. */
  readonly earlier: readonly Statement[];

  constructor(
    readonly workload: Workload,
    readonly timeline: Timeline,
    readonly statement: Statement,
    readonly rivals: Rivals,
  ) {
    const { chain, index, work, shape } = statement;
    this.isConflict = this.conflictsWithRivals(statement);
    // A statement that was observed after this time would come when even the longest hold has ended.
    const limitUs = rivals.fromUs + workload.options.holdMaxMs * 1000;
    // Only the last rival's own statements must fit into the hold. Routine ones and those of work that it starts need not.
    const needed = rivals.last.filter(
      (one) => one.work.id === firstOf(rivals.last).work.id && !workload.isRoutine(one),
    );
    this.isReachable = !needed.some((one) => one.message.atUs > limitUs && conflicts(statement, one));
    const earlier = chain.slice(Math.max(0, index - NEARBY_STATEMENTS), index);
    const isPoll = (one: Statement): boolean => work.kind === 'background' && one.shape === shape && !isWrite(one);
    this.earlier = earlier.slice(earlier.findLastIndex(isPoll) + 1);
  }

  conflictsWithRivals(statement: Statement): boolean {
    return this.rivals.statements.some((other) => conflicts(statement, other));
  }

  /** Whether a rival's statement conflicts with what the held work still has to do. */
  conflictsWithRest(other: Statement): boolean {
    return roundOf(this.statement).some((own) => conflicts(own, other));
  }

  /** Whether holding this statement would also hold the rivals, because they use the same connection to Redis. */
  isShared({ database, message }: Statement): boolean {
    const sharesConnection = (other: Statement): boolean => other.message.connection === message.connection;
    if (!this.workload.options.pipelined.has(database)) return false;
    const { requests, last, statements } = this.rivals;
    const inThisRun = [...last, ...requests.flatMap((request) => request.statements)];
    // In another observed run, a rival may have been on another replica.
    const isOnSameNode = inThisRun.some((other) => other.message.at.node === message.at.node);
    return isOnSameNode && [...inThisRun, ...statements].some(sharesConnection);
  }

  /** The message to hold so that the rivals run after the earlier conflicts, and before the statement. */
  get messageToHold(): Message {
    const { statement, earlier } = this;
    if (!this.isShared(statement)) return statement.message;
    // A hold on a shared connection would stop the rivals too. So hold the reply to an earlier statement: the latest
    // one on another connection, but none before the last conflict, which must run before the rivals do.
    const stop = earlier.findLast((one) => !this.isShared(one) || this.conflictsWithRivals(one));
    return stop?.reply ?? statement.message;
  }

  /**
   * Builds a proposal for this place. Candidates of one `group` probably have the same effect, so repeats rank lower.
   * @param how Describes it, as in `held before {statement} while {rivals} can run`.
   * @param detail Separates it from the group of candidates that are otherwise alike.
   */
  candidate(how: string, tier: number, faults: Candidate['faults'], detail = ''): Candidate {
    const { statement, rivals } = this;
    // A poll that finds something is not grouped with those that find nothing.
    const emptyResults = statement.work.kind === 'request' ? [] : [this.earlier.at(-1), statement].map(foundNothing);
    const text = how.replace('{statement}', () => shortName(statement)).replace('{rivals}', () => rivals.names);
    return {
      kind: 'order',
      description: `${nameOf(statement)} ${text}`,
      group: JSON.stringify([how, statement.shape, detail, emptyResults, nameOf(statement), rivals.names]),
      tier: tier + this.penalty,
      statement,
      faults: this.isReachable ? faults : undefined,
    };
  }

  private get penalty(): number {
    const { statement, rivals, workload } = this;
    const { concurrentRequests } = workload;
    // Where a test sends some requests together, the others are *asides*: they set those up or check their result.
    const involved = [statement.request, ...rivals.requests];
    const isAside = concurrentRequests.size > 0 && !involved.some((one) => one && concurrentRequests.has(one.id));
    const furtherRivals = rivals.requests.slice(1, 1 + PENALISED_RIVALS_MAX).length;
    const routinePenalty = workload.isRoutine(statement) ? PENALTY.routine : 0;
    return routinePenalty + (isAside ? PENALTY.aside : 0) + furtherRivals * PENALTY.furtherRival;
  }

  /** Holds a message while the rivals run. With `params.aloneMs`, the hold first waits that long before a request may start. */
  hold(message: Message, params: HoldParams = {}): readonly PlannedFault[] {
    const forMs = Math.ceil(Math.min(this.rivals.forMs, this.workload.options.holdMaxMs) + (params.aloneMs ?? 0));
    return [holdFault('hold', message, forMs, { ...this.rivals.params, ...params })];
  }

  /**
   * Builds two holds that put this place's statement in the middle of a rival. The first stops this work until the
   * rival sends `later`. The second holds `later` while this work finishes.
   * @param held This place's statement, or an earlier one of the same work, whose reply is then held.
   */
  handOver(held: Statement, later: Statement, params: HoldParams = {}): readonly PlannedFault[] {
    const { statement, rivals, workload } = this;
    const message = messageWithout([held], later);
    const restMs = (lastOf(roundOf(statement)).endUs - held.message.atUs) / 1000;
    // The rest of this work may take half as long again as observed. `rivals.forMs` leaves time for a third request.
    const forMs = Math.ceil(Math.min(workload.options.holdMaxMs, 1.5 * restMs + rivals.forMs));
    const ownMessage = held === statement ? held.message : (held.reply ?? held.message);
    const rivalHold = holdFault('hold-2', message, forMs, { quietMs: rivals.params.quietMs });
    return [...this.hold(ownMessage, { ...params, until: message.at }), rivalHold];
  }
}

/** Whether no reply had or changed any data. That includes a statement that is absent or has no reply. */
export function foundNothing(statement: Statement | undefined): boolean {
  return statement?.accesses.every(({ reply }) => reply?.isEmpty !== false) ?? true;
}

/** Whether others see a statement's effect as soon as it has replied. That is so unless it leaves a transaction open. */
export function isVisible({ accesses }: Statement): boolean {
  return !leavesTransactionOpen(lastOf(accesses));
}

/**
 * Renumbers a later statement's message for a run in which `held` are held. A fault finds its message by counting, as
 * in "the 2nd UPDATE that api sends". If A is held before its own UPDATE, then B's UPDATE becomes the 1st.
 */
export function messageWithout(held: readonly Statement[], { message }: Statement): Message {
  const unsent = held
    .flatMap(({ chain, index }) => chain.slice(index + 1))
    .filter((one) => one.message.atUs < message.atUs && countKey(one.message.at) === countKey(message.at));
  return { ...message, at: { ...message.at, occurrence: message.at.occurrence - unsent.length } };
}
