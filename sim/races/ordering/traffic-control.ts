// Forces one order on a run, by withholding bytes from their receivers. See decision 0098.
//
// The rule: the clients' requests take turns, and holding a message ends the current turn. If request A's UPDATE is held,
// request B gets its turn and runs to its end. Then the UPDATE is released, and A goes on. A hold also ends if B blocks, for
// example on a lock that A has. `HoldParams` lists the other ways to end one.
//
// The simulator advances in short *windows* of time. During a window, `note` only records what the nodes did. Between
// windows, `advance` starts and ends holds, and gives out turns.
import type { Setup } from '../../setup.js';
import type { PlacedActivity } from '../../faults/aiming/activity.js';
import type { FaultLedger } from '../../faults/fault-ledger.js';
import type { DueFault } from '../../faults/fault-schedule.js';
import { isForMessage, lateReply, resetConnection } from '../../faults/kinds/database.js';
import { itemAt } from '../../../runtime/collections/lists.js';
import { required } from '../../../runtime/assert.js';
import { countKey, isMessage, type HoldParams, type Write } from './messages.js';
import { RequestQueue } from './request-queue.js';

/** Busy pollers are never silent. So background work also counts as done this many times `settleUs` after the turn has changed. */
const SETTLE_FACTOR_MAX = 8;
/** A request waits at most this long for its turn, because the running one may be a long poll that waits for it. */
const WAIT_MAX_US = 1_500_000;

interface Hold {
  readonly fault: DueFault;
  readonly message: Write;
  readonly params: HoldParams;
  /** The end of `params.aloneMs`. Until then, no other request gets a turn. */
  readonly aloneUntilUs: number;
  /** The connections of the requests that go on when the hold ends. */
  readonly suspended: Set<string>;
  /** The connections that have started to wait for a lock during the hold. */
  readonly lockWaits: Set<string>;
  /** Whether another request was written behind the message on its connection. Its sender is then blocked too. */
  hasFollower: boolean;
  /** How many requests have ended or blocked during the hold. */
  finishedTurns: number;
  /**
   * When to release the message, once that is known. It is `params.lingerMs` after the activity `params.until`, or the moment
   * at which the caller of a late reply closed its connection.
   */
  releaseUs?: number | undefined;
}

/** Carries out the faults `hold-message`, `late-reply` and `reset-connection`. */
export class TrafficControl {
  /**
   * When `advance` next has work, if ever. It must not act earlier: which windows exist before then depends on how the
   * nodes are spread over threads, so the run would not be deterministic.
   */
  dueUs: number | undefined;
  /** For how long requests have waited for their turn. The run is extended by this much. */
  waitedUs = 0;
  private readonly queue = new RequestQueue();
  private readonly holds = new Set<Hold>();
  /** The faults that have started but are not injected yet, each with the message to hit once that has been sent. */
  private readonly pending = new Map<DueFault, Write | undefined>();
  /** By connection. A message is listed once for each reason to withhold it. */
  private readonly withheld = new Map<string, Write[]>();
  /** By `countKey`: how often each kind of activity has happened, and when it last did. */
  private readonly counts = new Map<string, { readonly count: number; readonly atUs: number }>();
  private lastTrafficUs = 0;
  /** When a request last arrived with none waiting, or ended, or when a message was last held or released. */
  private lastTurnChangeUs = 0;
  /** When a waiting request last got its turn. */
  private lastAdmissionUs = 0;
  /** Until this time, no waiting request gets a turn, because of a hold's `aloneMs`. */
  private aloneUntilUs = 0;

  /**
   * @param ledger Lists the active faults, and drops one when its planned time is up.
   * @param settleUs After a silence of this length, background work counts as done.
   * @param order Picks the permutation in which requests take turns. The run clears it to let new requests pass freely.
   */
  constructor(
    private readonly setup: Setup,
    private readonly ledger: FaultLedger,
    private readonly settleUs: number,
    public order: number | undefined,
  ) {}

  /** A fault hits the message that triggered it, or else the next message to its target. */
  begin(fault: DueFault): void {
    if (!isForMessage(fault.entry.name)) return;
    this.pending.set(fault, fault.activity && this.messageFor(fault, fault.activity));
    this.dueUs = 0; // As soon as possible
  }

  note(activity: PlacedActivity, nextWindowUs: number): void {
    const { type, subject, connection, nodeIndex, atUs } = activity;
    const { id, role } = itemAt(this.setup.nodes, nodeIndex);
    const key = countKey({ on: type, subject, node: id });
    this.counts.set(key, { count: (this.counts.get(key)?.count ?? 0) + 1, atUs });
    if (type === 'socket:close') this.noteClose(activity);
    else if (connection !== undefined) {
      this.lastTrafficUs = Math.max(this.lastTrafficUs, atUs);
      for (const hold of this.holds) noteBlocking(hold, type, connection);
      if (role === 'client' && activity.peer !== id) this.noteClient(activity, connection);
    }
    for (const [fault, message] of this.pending) this.pending.set(fault, message ?? this.messageFor(fault, activity));
    const hasWork = this.holds.size > 0 || this.pending.size > 0 || this.queue.hasWaiting;
    if (hasWork) this.dueUs = earliest([this.dueUs, nextWindowUs]);
  }

  advance(nowUs: number): void {
    const { holds, pending } = this;
    for (const fault of pending.keys()) if (this.hasExpired(fault)) pending.delete(fault);
    if (!hasCome(this.dueUs, nowUs) && !holds.values().some(({ fault }) => this.hasExpired(fault))) return;

    for (const [fault, message] of pending) if (message !== undefined) this.inject(fault, message, nowUs);
    // Releasing a message counts as traffic, so decide about all holds before ending any.
    const finished: Hold[] = [];
    for (const hold of holds) {
      this.updateReleaseTime(hold);
      if (this.mustPassTurn(hold, nowUs)) this.passTurn(hold);
      if (this.isOver(hold, nowUs)) finished.push(hold);
    }
    for (const hold of finished) this.end(hold, nowUs);
    while (hasCome(this.nextTurnUs, nowUs)) this.admit(nowUs);

    const holdChecksUs = [...holds].flatMap((hold) => this.possibleEndsUs(hold)).filter((atUs) => atUs > nowUs);
    this.dueUs = earliest([this.nextTurnUs, ...holdChecksUs]);
  }

  private get takesTurns(): boolean {
    return this.order !== undefined;
  }

  /** When the work that the last turn started in the background counts as done. */
  private get settledUs(): number {
    return Math.min(this.lastTrafficUs + this.settleUs, this.lastTurnChangeUs + SETTLE_FACTOR_MAX * this.settleUs);
  }

  /** A waiting request starts when the previous one has ended and settled, or when it has waited too long. */
  private get nextTurnUs(): number | undefined {
    const { waitingSinceUs, isRunning } = this.queue;
    if (waitingSinceUs === undefined) return undefined;
    const fromUs = Math.max(waitingSinceUs, this.aloneUntilUs);
    const timeoutUs = fromUs + WAIT_MAX_US;
    return isRunning ? timeoutUs : Math.min(timeoutUs, Math.max(fromUs, this.settledUs));
  }

  /** Ends a late reply when its caller closes the connection. Only the side that opened a connection reports `socket:close`. */
  private noteClose({ connection, atUs }: PlacedActivity): void {
    for (const hold of this.holds)
      if (hold.fault.entry === lateReply && hold.message.connection === connection) hold.releaseUs ??= atUs;
  }

  /** Ends a request when its client has read the response. Queues a new one, and withholds it if requests take turns. */
  private noteClient(activity: PlacedActivity, connection: string): void {
    const { queue } = this;
    const hasReadResponse = activity.isLast === true;
    if (hasReadResponse && queue.has(connection)) this.endRequest(connection, activity.atUs);
    else if (activity.call !== undefined && isMessage(activity)) {
      if (!queue.hasWaiting) this.lastTurnChangeUs = activity.atUs;
      if (queue.has(connection)) return;
      if (!this.takesTurns) return queue.addRunning(activity);
      queue.addWaiting(activity);
      this.withhold(activity);
    }
  }

  private endRequest(connection: string, atUs: number): void {
    this.queue.end(connection);
    this.lastTurnChangeUs = atUs;
    for (const hold of this.holds) {
      // A suspended request can respond if it does not await the held message. That is not the turn of another request.
      if (!this.takesTurns || !hold.suspended.has(connection)) hold.finishedTurns++;
      hold.suspended.delete(connection);
    }
  }

  private admit(nowUs: number): void {
    const request = this.queue.admit(this.order);
    this.waitedUs += Math.max(0, nowUs - Math.max(request.atUs, this.lastAdmissionUs, this.aloneUntilUs));
    this.lastAdmissionUs = nowUs;
    this.release(request, nowUs);
  }

  private messageFor({ target }: DueFault, activity: PlacedActivity): Write | undefined {
    return isMessage(activity) && target.nodes.includes(this.receiverOf(activity)) ? activity : undefined;
  }

  /** Resets the message's connection, or else starts a hold, which suspends the running requests. */
  private inject(fault: DueFault, message: Write, nowUs: number): void {
    this.pending.delete(fault);
    if (fault.entry === resetConnection) {
      for (const node of [message.nodeIndex, this.receiverOf(message)])
        this.ledger.controlConnection(node, { kind: 'reset', connection: message.connection });
      return;
    }
    const params: HoldParams = fault.planned.params;
    const aloneUntilUs = nowUs + (params.aloneMs ?? 0) * 1000;
    if (aloneUntilUs > nowUs) this.aloneUntilUs = aloneUntilUs;
    const suspended = new Set(this.queue.suspend());
    const nothingSeenYet = { lockWaits: new Set<string>(), hasFollower: false, finishedTurns: 0 };
    this.holds.add({ fault, message, params, aloneUntilUs, suspended, ...nothingSeenYet });
    this.lastTurnChangeUs = nowUs;
    this.withhold(message);
  }

  private updateReleaseTime(hold: Hold): void {
    const { until, lingerMs = 0 } = hold.params;
    if (until === undefined) return;
    const seen = this.counts.get(countKey(until));
    if (seen === undefined || seen.count < until.occurrence) return;
    hold.releaseUs = earliest([hold.releaseUs, seen.atUs + lingerMs * 1000]);
  }

  /** If the running request is blocked and another one waits, the hold goes on and that one may try. */
  private mustPassTurn(hold: Hold, nowUs: number): boolean {
    if (this.isTimeUp(hold, nowUs) || nowUs < hold.aloneUntilUs) return false;
    return this.queue.hasWaiting && this.areOthersBlocked(hold, nowUs);
  }

  private passTurn(hold: Hold): void {
    for (const connection of this.queue.suspend()) {
      hold.suspended.add(connection);
      hold.finishedTurns++;
    }
  }

  private isOver(hold: Hold, nowUs: number): boolean {
    if (this.isTimeUp(hold, nowUs)) return true;
    // While no other request may start, the hold ends early only if other work waits for a lock.
    if (nowUs < hold.aloneUntilUs) return hold.lockWaits.size > 0 && this.areOthersBlocked(hold, nowUs);
    if (!this.queue.hasWaiting && this.areOthersBlocked(hold, nowUs)) return true;
    const { requests } = hold.params;
    return requests !== undefined && hold.finishedTurns >= requests && nowUs >= this.settledUs;
  }

  private isTimeUp({ fault, releaseUs }: Hold, nowUs: number): boolean {
    return hasCome(releaseUs, nowUs) || this.hasExpired(fault);
  }

  private hasExpired(fault: DueFault): boolean {
    return !this.ledger.active.includes(fault);
  }

  /**
   * Whether the other work cannot go on. After a visible sign (a lock wait, or data behind the held message), a short
   * silence is enough. A wait for a pool or a mutex does not show on the wire, so a silence of `quietMs` counts too.
   */
  private areOthersBlocked({ params: { quietMs }, hasFollower, lockWaits }: Hold, nowUs: number): boolean {
    if (quietMs === undefined) return false;
    const silentUs = nowUs - this.lastTrafficUs;
    const hasVisibleSign = hasFollower || lockWaits.size > 0;
    if (hasVisibleSign && silentUs >= this.settleUs) return true;
    const othersMayRun = this.queue.isRunning || !this.takesTurns;
    return othersMayRun && silentUs >= quietMs * 1000;
  }

  /** The times at which `isOver` may become true without any further activity. */
  private possibleEndsUs({ params: { quietMs }, releaseUs, aloneUntilUs }: Hold): readonly number[] {
    const { lastTrafficUs, settleUs, settledUs } = this;
    const quietUs = quietMs === undefined ? undefined : lastTrafficUs + quietMs * 1000;
    return [releaseUs, aloneUntilUs, settledUs, lastTrafficUs + settleUs, quietUs].filter((atUs) => atUs !== undefined);
  }

  private end(hold: Hold, nowUs: number): void {
    this.holds.delete(hold);
    this.ledger.endEarly(hold.fault, nowUs);
    this.queue.resume(hold.suspended);
    this.release(hold.message, nowUs);
    this.aloneUntilUs = Math.min(this.aloneUntilUs, nowUs);
  }

  private withhold(message: Write): void {
    this.limitReads(message, [...(this.withheld.get(message.connection) ?? []), message]);
  }

  private release(message: Write, nowUs: number): void {
    const messages = required(this.withheld.get(message.connection), 'a withheld message');
    this.limitReads(message, messages.toSpliced(messages.indexOf(message), 1));
    this.lastTrafficUs = Math.max(this.lastTrafficUs, nowUs);
    this.lastTurnChangeUs = nowUs;
  }

  /** Lets the receiver read a connection only up to the first message that is still withheld, or freely if none is. */
  private limitReads(message: Write, withheld: Write[]): void {
    const { connection, peer } = message;
    if (withheld.length === 0) this.withheld.delete(connection);
    else this.withheld.set(connection, withheld);
    const offset = Math.min(...withheld.filter((other) => other.peer === peer).map((other) => other.offset));
    this.ledger.controlConnection(this.receiverOf(message), { kind: 'limit', connection, offset });
  }

  private receiverOf({ peer }: Write): number {
    return this.setup.nodes.findIndex(({ id }) => id === peer);
  }
}

/** Records the visible signs that other work is blocked by a hold. */
function noteBlocking(hold: Hold, type: PlacedActivity['type'], connection: string): void {
  if (type === 'lock:wait') hold.lockWaits.add(connection);
  else if (type === 'socket:response') hold.lockWaits.delete(connection);
  else if (type === 'socket:request' && connection === hold.message.connection) hold.hasFollower = true;
}

function hasCome(atUs: number | undefined, nowUs: number): boolean {
  return atUs !== undefined && atUs <= nowUs;
}

function earliest(timesUs: readonly (number | undefined)[]): number | undefined {
  const known = timesUs.filter((atUs) => atUs !== undefined);
  return known.length === 0 ? undefined : Math.min(...known);
}
