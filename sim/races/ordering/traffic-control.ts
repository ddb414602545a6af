// Forces one order on a run, by withholding bytes from their receivers. See decision 0098.
//
// The rule: the clients' requests take turns, and holding a message ends the current turn. If request A's UPDATE is held,
// request B gets its turn and runs to its end. Then the UPDATE is released, and A goes on. A hold also ends if B blocks, for
// example on a lock that A has.
//
// The simulator advances in short *windows* of time. During a window, `note` only records what the nodes did. Between
// windows, `advance` starts and ends holds and gives out turns. A hold's parameters say when it ends: `lingerMs` after
// the activity `until`, after `requests` other turns, or when the others are blocked, which a silence of `quietMs`
// shows. The `ledger` lists the active faults, and drops one when its planned time is up.
import type { Setup } from '../../setup.js';
import type { PlacedActivity } from '../../faults/aiming/activity.js';
import type { FaultLedger } from '../../faults/fault-ledger.js';
import type { DueFault } from '../../faults/fault-schedule.js';
import { isForMessage, resetConnection } from '../../faults/kinds/database.js';
import { itemAt } from '../../../runtime/collections/lists.js';
import { required } from '../../../runtime/assert.js';
import { countKey, isMessage, type HoldParams, type Write } from './messages.js';
import { RequestQueue, WAIT_MAX_US } from './request-queue.js';

/** Busy pollers are never silent, so work also counts as settled after this many times the usual silence. */
const SETTLE_FACTOR_MAX = 8;

interface Hold {
  readonly message: Write;
  readonly params: HoldParams;
  /** Until then, no other request gets a turn. */
  readonly aloneUntilUs: number;
  /** The requests that go on when the hold ends. */
  readonly suspended: Set<string>;
  /** How many requests have ended or blocked since the hold began. */
  turns: number;
  /** Infinity until the activity `until` has happened. Then its time plus `lingerMs`. */
  releaseUs: number;
  /** Whether another request was written behind the message on its connection. Its sender is then blocked too. */
  hasFollower: boolean;
  /** The connections that have started to wait for a lock since the hold began. */
  readonly lockWaits: Set<string>;
}

/** Carries out the faults `hold-message` and `reset-connection`. Call `note` for each activity, and `advance` between windows. */
export class TrafficControl {
  /**
   * When `advance` next has work. It must not act earlier: which windows exist before then depends on how the nodes are
   * spread over threads, so the run would not be deterministic.
   */
  dueUs = Infinity;
  /** For how long requests have waited for their turn. */
  waitedUs = 0;
  private readonly queue = new RequestQueue();
  private readonly holds = new Map<DueFault, Hold>();
  /** The faults that have started but are not injected yet. The value is the message to hit, once it has been sent. */
  private readonly armed = new Map<DueFault, Write | undefined>();
  /** By connection. A message is listed once for each reason to withhold it. */
  private readonly withheld = new Map<string, Write[]>();
  /** By `countKey`: how often each kind of activity has happened, and when it last did. */
  private readonly counts = new Map<string, { readonly count: number; readonly atUs: number }>();
  /** When any connection was last used. */
  private activeUs = 0;
  /** When a turn last began or ended. */
  private turnUs = 0;
  /** When a request last got its turn. */
  private admittedUs = 0;
  /** Until then, a hold keeps all waiting requests from their turn. */
  private aloneUntilUs = 0;

  /**
   * @param settleUs After a silence of this length, background work counts as done.
   * @param order Picks the permutation in which waiting requests take turns. If undefined, new requests do not wait.
   */
  constructor(
    private readonly setup: Setup,
    private readonly ledger: FaultLedger,
    private readonly settleUs: number,
    public order: number | undefined,
  ) {}

  begin(fault: DueFault): void {
    const { entry, activity } = fault;
    if (!isForMessage(entry.name)) return;
    this.armed.set(fault, activity && this.messageFor(fault, activity));
    this.dueUs = 0;
  }

  /** @param nextUs The start of the window after the activity. */
  note(activity: PlacedActivity, nextUs: number): void {
    const { type, subject, connection, nodeIndex, atUs } = activity;
    const { id, role } = itemAt(this.setup.nodes, nodeIndex);
    const key = countKey({ on: type, subject, node: id });
    this.counts.set(key, { count: (this.counts.get(key)?.count ?? 0) + 1, atUs });
    if (connection !== undefined) {
      this.activeUs = Math.max(this.activeUs, atUs);
      for (const hold of this.holds.values()) {
        if (type === 'lock:wait') hold.lockWaits.add(connection);
        else if (type === 'socket:response') hold.lockWaits.delete(connection);
        hold.hasFollower ||= type === 'socket:request' && connection === hold.message.connection;
      }
      if (role === 'client' && activity.peer !== id) this.noteClient(activity, connection);
    }
    for (const [fault, message] of this.armed) this.armed.set(fault, message ?? this.messageFor(fault, activity));
    if (this.isBusy || this.armed.size > 0) this.dueUs = Math.min(this.dueUs, nextUs);
  }

  advance(nowUs: number): void {
    const { queue, holds, ledger } = this;
    for (const fault of this.armed.keys()) if (!ledger.active.includes(fault)) this.armed.delete(fault);
    // A hold whose planned time is up must be released now.
    for (const fault of holds.keys()) if (!ledger.active.includes(fault)) this.dueUs = nowUs;
    if (nowUs < this.dueUs) return;
    for (const [fault, message] of this.armed) if (message !== undefined) this.inject(fault, message, nowUs);
    for (const [fault, hold] of [...holds].filter(([fault, hold]) => this.isOver(fault, hold, nowUs))) {
      holds.delete(fault);
      ledger.endEarly(fault, nowUs);
      queue.resume([...hold.suspended]);
      this.release(hold.message, nowUs);
      this.aloneUntilUs = Math.min(this.aloneUntilUs, nowUs);
    }
    while (nowUs >= this.nextTurnUs) this.admit(nowUs);
    const checksUs = [...holds.values()].flatMap((hold) => this.possibleEndsUs(hold)).filter((atUs) => atUs > nowUs);
    this.dueUs = Math.min(this.nextTurnUs, ...checksUs);
  }

  /** The times at which `isOver` may become true without any further activity. */
  private possibleEndsUs({ params: { quietMs = Infinity }, releaseUs, aloneUntilUs }: Hold): readonly number[] {
    const { activeUs, settleUs, settledUs } = this;
    return [releaseUs, aloneUntilUs, settledUs, activeUs + settleUs, activeUs + quietMs * 1000];
  }

  private get isBusy(): boolean {
    return this.holds.size > 0 || this.queue.waitingSinceUs < Infinity;
  }

  /** When the work that the last turn started in the background counts as done. */
  private get settledUs(): number {
    return Math.min(this.activeUs + this.settleUs, this.turnUs + SETTLE_FACTOR_MAX * this.settleUs);
  }

  /** The next request starts when the previous one has ended and settled, or when it has waited too long. */
  private get nextTurnUs(): number {
    const fromUs = Math.max(this.queue.waitingSinceUs, this.aloneUntilUs);
    return Math.min(fromUs + WAIT_MAX_US, this.queue.isRunning ? Infinity : Math.max(fromUs, this.settledUs));
  }

  private noteClient(activity: PlacedActivity, connection: string): void {
    const { queue } = this;
    if (activity.isLast === true && queue.end(connection)) {
      this.turnUs = activity.atUs;
      // A response ends a turn, which each hold counts. The exception is the held request itself, which can respond if
      // it does not await the held message. When requests take no turns (no `order`), every response counts.
      for (const hold of this.holds.values())
        if (!hold.suspended.delete(connection) || this.order === undefined) hold.turns++;
    } else if (activity.call !== undefined && isMessage(activity)) {
      if (queue.waitingSinceUs === Infinity) this.turnUs = activity.atUs;
      if (queue.add(activity, this.order !== undefined)) this.withhold(activity);
    }
  }

  private admit(nowUs: number): void {
    const request = this.queue.admit(this.order ?? 0);
    this.waitedUs += Math.max(0, nowUs - Math.max(request.atUs, this.admittedUs, this.aloneUntilUs));
    this.admittedUs = nowUs;
    this.release(request, nowUs);
  }

  private messageFor({ target }: DueFault, activity: PlacedActivity): Write | undefined {
    return isMessage(activity) && target.nodes.includes(this.receiverOf(activity)) ? activity : undefined;
  }

  private inject(fault: DueFault, message: Write, nowUs: number): void {
    this.armed.delete(fault);
    if (fault.entry === resetConnection) {
      for (const node of [message.nodeIndex, this.receiverOf(message)])
        this.ledger.controlConnection(node, { kind: 'reset', connection: message.connection });
      return;
    }
    const params: HoldParams = fault.planned.params;
    const aloneUntilUs = nowUs + (params.aloneMs ?? 0) * 1000;
    if (aloneUntilUs > nowUs) this.aloneUntilUs = aloneUntilUs;
    const start = { turns: 0, releaseUs: Infinity, hasFollower: false, lockWaits: new Set<string>() };
    this.holds.set(fault, { message, params, aloneUntilUs, suspended: new Set(this.queue.suspend()), ...start });
    this.turnUs = nowUs;
    this.withhold(message);
  }

  /** Whether to release a hold. This also ends the turn of a request that has blocked behind it. */
  private isOver(fault: DueFault, hold: Hold, nowUs: number): boolean {
    const { until, lingerMs = 0, requests = Infinity } = hold.params;
    const awaited = until && this.counts.get(countKey(until));
    if (until && awaited && awaited.count >= until.occurrence)
      hold.releaseUs = Math.min(hold.releaseUs, awaited.atUs + lingerMs * 1000);
    if (nowUs >= hold.releaseUs || !this.ledger.active.includes(fault)) return true;
    // While no other request may start, the hold ends early only if other work waits for a lock.
    if (nowUs < hold.aloneUntilUs) return hold.lockWaits.size > 0 && this.areOthersBlocked(hold, nowUs);
    if (this.areOthersBlocked(hold, nowUs)) {
      if (this.queue.waitingSinceUs === Infinity) return true;
      // The blocked request has had its turn, so the next one may try.
      const blocked = this.queue.suspend();
      for (const connection of blocked) hold.suspended.add(connection);
      hold.turns += blocked.length;
    }
    return hold.turns >= requests && nowUs >= this.settledUs;
  }

  /**
   * Whether the other work cannot go on. After a visible sign (a lock wait, or data behind the held message), a short
   * silence is enough. A wait for a pool or a mutex does not show on the wire, so a silence of `quietMs` counts too.
   */
  private areOthersBlocked({ params: { quietMs }, hasFollower, lockWaits }: Hold, nowUs: number): boolean {
    if (quietMs === undefined) return false;
    const silentUs = nowUs - this.activeUs;
    if ((hasFollower || lockWaits.size > 0) && silentUs >= this.settleUs) return true;
    return (this.queue.isRunning || this.order === undefined) && silentUs >= quietMs * 1000;
  }

  private withhold(message: Write): void {
    this.limitReads(message, [...(this.withheld.get(message.connection) ?? []), message]);
  }

  private release(message: Write, nowUs: number): void {
    const messages = required(this.withheld.get(message.connection), 'a withheld message');
    this.limitReads(message, messages.toSpliced(messages.indexOf(message), 1));
    this.activeUs = Math.max(this.activeUs, nowUs);
    this.turnUs = nowUs;
  }

  /** Lets the receiver read a connection only up to the first message that is still withheld. */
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
