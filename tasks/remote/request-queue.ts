import { failOver, newFailover, skipBusyAddresses, type Failover } from '../../scheduler/remote-client/index.js';
import {
  encodeOpaqueLine,
  OPAQUE_VALUES,
  KEEP_ALIVE_MS,
  LINES_TYPE,
  REQUESTS_PATH,
} from '../../service/control/wire.js';
import type { RequestKind } from '../../service/client/request-table.js';
import type { Clock } from '../clock.js';
import { UNKNOWN_OUTCOME_TIMEOUTS } from '../requests.js';
import { MemberRequest, utf8Bytes, type Failure } from './member-request.js';
import { isOutcome, Tries, type Outcome } from './retry-rule.js';
import type { Cluster } from './settings.js';
import type { Transport } from './transport.js';

/** One request of the application, such as a submission. It is one line in the body of a POST. */
interface Call {
  readonly id: number;
  readonly line: string;
  readonly kind: RequestKind;
  readonly bytes: number;
  readonly sinceTick: number;
  readonly resolve: (outcome: Outcome) => void;
  readonly tries: Tries;
  /** The call fails after this many periods of `requestTimeoutMs`. It starts at 1, and `#extend` can raise it. */
  timeouts: number;
}

/** The calls that share one POST, and have not been answered yet. */
interface Batch {
  readonly calls: Map<number, Call>;
  readonly request: MemberRequest;
  readonly lane: Lane;
  readonly address: number;
  readonly bytes: number;
  /** Set if the member ends the response early, and its open watches are then sent again. */
  readonly isLongPoll: boolean;
  readonly sentTick: number;
  /** The number of failovers before the batch was sent. */
  readonly failovers: number;
  /** When bytes last arrived. */
  heardTick: number;
}

/** The calls of one class that wait to be sent, and their POSTs in flight. */
interface Lane {
  queued: Call[];
  readonly batches: Set<Batch>;
  isFlushing: boolean;
}

/** Timeouts are counted in ticks, so they do not include time in which the event loop was blocked. */
const TICK_MS = 100;
const CONNECT_TICKS = 3_000 / TICK_MS;
/** A member sends a blank line every `KEEP_ALIVE_MS`. A POST fails if that line is 3 s overdue. */
const SILENT_TICKS = (KEEP_ALIVE_MS + 3_000) / TICK_MS;
/** With this many POSTs in flight, further calls wait and then share a POST. */
const BATCHES_MAX = 4;
const BATCH_CALLS = 5_000;
/** Below the default limit of nginx. If a proxy has a lower limit, batches stay smaller for `SMALL_BATCH_TICKS`. */
const BATCH_BYTES = 1_000_000;
const SMALL_BATCH_TICKS = 60_000 / TICK_MS;
/** If only other servers have ever responded, the address is probably wrong. A call then fails after this long. */
const WRONG_ADDRESS_TICKS = 5_000 / TICK_MS;
/** A member starts each response within 50 ms, so a longer gap has another cause: a proxy's buffer, or overload. */
const GAP_TICKS = 300 / TICK_MS;
const LONG_POLL = Object.freeze({ prefer: `wait=${KEEP_ALIVE_MS / 1000}, ${OPAQUE_VALUES}` });
const STREAMED = Object.freeze({ prefer: OPAQUE_VALUES });
/** Watches that have been open for this long are merged, so that slow runs do not need a connection each. */
const MERGE_TICKS = 2_000 / TICK_MS;
/** The longest that a new watch waits for others to share its POST. */
const LINGER_MS_MAX = 100;

/**
 * Sends calls to the cluster. The calls of one event loop turn share a POST, and the member answers each with a line.
 * If a POST fails, the queue moves to the next address and sends its calls again, as far as `Tries` allows.
 *
 * An ordinary call fails after `requestTimeoutMs`. A watch, such as `run.result()`, waits for as long as it takes.
 *
 * Ordinary calls and watches have separate queues, called lanes. A ticker (`#onTick`) drives all timeouts. A watch's
 * response is normally streamed, but a proxy may buffer it until it ends. So watches start as long polls, which the
 * member ends after a while, and switch to streaming once a response has arrived in parts.
 */
export class RequestQueue {
  readonly #requests: Lane = { queued: [], batches: new Set(), isFlushing: false };
  /** Watches have their own POSTs, because they keep a POST open. */
  readonly #watches: Lane = { queued: [], batches: new Set(), isFlushing: false };
  /** Calls that wait for the next tick. Those that have failed at every address could otherwise cause a busy loop. */
  #postponed: Call[] = [];
  readonly #failover: Failover;
  #failovers = 0;
  #lastError: string | undefined;
  #lastId = 0;
  #tick = 0;
  /** The ticker runs only while there are calls, so an idle process can exit. */
  #stopTicker: (() => void) | undefined;
  #stopBackoff: (() => void) | undefined;
  #openCount = 0;
  #watchCount = 0;
  #batchBytes = BATCH_BYTES;
  #hasReachedMember = false;
  /** A proxy may hold a response back until it is complete. So watches are long polls until a response was streamed. */
  #isStreamed = false;
  #isClosed = false;

  /** @param failedOver Called with the reason when the queue moves to the next address. */
  constructor(
    private readonly cluster: Cluster,
    private readonly transport: Transport,
    private readonly clock: Clock,
    private readonly failedOver: (reason: string) => void = () => undefined,
  ) {
    this.#failover = newFailover(cluster.urls.length, Math.random());
  }

  /** The number of unanswered calls, without watches. */
  get requestCount(): number {
    return this.#openCount - this.#watchCount;
  }

  get watchCount(): number {
    return this.#watchCount;
  }

  /** Never rejects. */
  call(request: object, kind: RequestKind): Promise<Outcome> {
    if (this.#isClosed)
      return Promise.resolve({ ok: false, error: 'the connection is closed', mayHaveHappened: false });
    return new Promise((resolve) => {
      const id = ++this.#lastId;
      const line = encodeOpaqueLine({ id, ...request });
      const tries = new Tries(kind, this.cluster.urls.length);
      this.#openCount++;
      if (kind === 'watch') this.#watchCount++;
      this.#stopTicker ??= this.clock.after(TICK_MS, () => this.#onTick());
      this.#enqueue({ id, line, bytes: utf8Bytes(line) + 1, kind, sinceTick: this.#tick, timeouts: 1, resolve, tries });
    });
  }

  /** Fails all pending and future calls. */
  close(): void {
    this.#isClosed = true;
    const failure = { error: 'the connection was closed', mayHaveHappened: false };
    for (const lane of [this.#requests, this.#watches]) {
      for (const batch of lane.batches) {
        const mayHaveHappened = batch.request.mayHaveArrived;
        for (const call of this.#abandon(batch)) this.#fail(call, { ...failure, mayHaveHappened });
      }
      for (const call of lane.queued.splice(0)) this.#fail(call, failure);
    }
    for (const call of this.#postponed.splice(0)) this.#fail(call, failure);
  }

  #enqueue(call: Call): void {
    const lane = call.kind === 'watch' ? this.#watches : this.#requests;
    lane.queued.push(call);
    this.#flushSoon(lane);
  }

  /** Waits for the event loop's turn to end, so that concurrent calls share a POST. */
  #flushSoon(lane: Lane): void {
    if (lane.isFlushing || lane.queued.length === 0) return;
    lane.isFlushing = true;
    const flush = (): void => {
      lane.isFlushing = false;
      while (lane.queued.length > 0 && this.#canSend(lane)) this.#send(lane);
    };
    // Many open watches mean that results take a while, so waiting a little saves connections. The wait is 1 ms at
    // `BATCHES_MAX` open POSTs, and doubles with every two more.
    const excess = lane.batches.size - BATCHES_MAX;
    if (lane === this.#watches && excess >= 0) this.clock.after(Math.min(2 ** (excess / 2), LINGER_MS_MAX), flush);
    else void this.clock.nextTurn().then(flush);
  }

  #canSend(lane: Lane): boolean {
    if (this.#stopBackoff !== undefined || skipBusyAddresses(this.#failover, this.clock.monotonicMs()) > 0)
      return false;
    if (lane === this.#requests) return lane.batches.size < BATCHES_MAX;
    // An overloaded member accepts connections slowly. More of them would delay the workers' connections.
    const isOverdue = ({ sentTick, request, failovers }: Batch): boolean =>
      !request.hasStatus && this.#tick - sentTick >= GAP_TICKS && failovers === this.#failovers;
    return !this.#isStreamed || ![...lane.batches].some(isOverdue);
  }

  #send(lane: Lane): void {
    const calls = new Map<number, Call>();
    let body = '';
    let bytes = 0;
    for (const call of lane.queued) {
      if (calls.size === BATCH_CALLS || (calls.size > 0 && bytes + call.bytes > this.#batchBytes)) break;
      calls.set(call.id, call);
      body += `${call.line}\n`;
      bytes += call.bytes;
    }
    lane.queued = lane.queued.slice(calls.size);
    const { transport, cluster } = this;
    const address = this.#failover.current;
    const isLongPoll = lane === this.#watches && !this.#isStreamed;
    const target = { transport, cluster, address, path: REQUESTS_PATH, contentType: LINES_TYPE };
    const headers = isLongPoll ? LONG_POLL : STREAMED;
    const request = new MemberRequest(lane === this.#watches ? { ...target, headers } : target, body, {
      message: (message) => this.#receive(batch, message),
      end: (failure) => this.#end(batch, failure),
    });
    const times = { sentTick: this.#tick, heardTick: this.#tick, failovers: this.#failovers };
    const batch: Batch = { calls, request, lane, address, bytes, isLongPoll, ...times };
    lane.batches.add(batch);
  }

  #receive(batch: Batch, response: { readonly id?: number | null }): boolean {
    const { id } = response;
    if (id === undefined || !isOutcome(response)) return false;
    this.#hasReachedMember = true;
    // The member is closing the stream, and may have executed some of its requests.
    if (id === null && !response.ok) batch.request.fail(`closed the connection: ${response.error}`);
    const call = id === null ? undefined : batch.calls.get(id);
    if (call === undefined) return true;
    batch.calls.delete(call.id);
    if (response.ok) {
      this.#failover.failures = 0;
      this.#lastError = undefined;
      this.#settle(call, response);
    } else this.#retry(batch, call, response);
    return true;
  }

  /** Handles the calls that a POST has left unanswered. */
  #end(batch: Batch, failure: Failure | undefined): void {
    const { lane, calls, address, request } = batch;
    lane.batches.delete(batch);
    if (failure?.retryAfterMs !== undefined)
      this.#failover.notBeforeMs[address] = this.clock.monotonicMs() + failure.retryAfterMs;
    const hasHeard = request.hasProgressed || batch.heardTick > batch.sentTick;
    if (failure?.isTooLarge === true && calls.size > 1) {
      this.#batchBytes = Math.min(this.#batchBytes, batch.bytes / 2);
      lane.queued = [...calls.values(), ...lane.queued].sort((left, right) => left.id - right.id);
    } else if (failure === undefined && batch.isLongPoll && hasHeard) {
      // This is the normal end of a long poll.
      this.#postponed.push(...calls.values());
    } else {
      const cause = failure ?? { error: 'the response ended early', mayHaveHappened: true };
      for (const call of calls.values()) this.#retry(batch, call, cause);
    }
    this.#flushSoon(lane);
  }

  /** Stops a batch without counting that as a failure, and returns its calls. */
  #abandon(batch: Batch): Iterable<Call> {
    batch.request.abort();
    batch.lane.batches.delete(batch);
    return batch.calls.values();
  }

  #retry(batch: Batch, call: Call, failure: Failure): void {
    if (failure.refusal !== undefined) return this.#fail(call, failure);
    // All batches in flight fail for the same reason, which must move the address only once.
    if (batch.failovers === this.#failovers) this.#failOver(failure.error);
    if (failure.mayHaveHappened) this.#extend(call);
    const isWrongAddress =
      failure.isForeign === true &&
      !this.#hasReachedMember &&
      call.kind !== 'watch' &&
      this.#tick - call.sinceTick >= WRONG_ADDRESS_TICKS;
    if (!call.tries.canRetryAfter(failure) || isWrongAddress) this.#fail(call, failure);
    else if (call.tries.failures > this.cluster.urls.length) this.#postponed.push(call);
    else this.#enqueue(call);
  }

  /**
   * An idempotent write may have happened. It gets the rest of its current timeout and one more, so that a resend can
   * find out.
   */
  #extend(call: Call): void {
    if (call.kind === 'idempotent')
      call.timeouts = Math.min(UNKNOWN_OUTCOME_TIMEOUTS, Math.ceil(this.#timeoutsSince(call)) + 1);
  }

  /**
   * The call's age in request timeouts. A timeout has one extra tick, because a call starts between two ticks. With
   * `requestTimeoutMs` of 1,000, this returns 1 after 11 ticks and 2 after 22.
   */
  #timeoutsSince({ sinceTick }: Call, tick = this.#tick): number {
    return Math.max(1, tick - sinceTick) / Math.ceil(this.cluster.requestTimeoutMs / TICK_MS + 1);
  }

  #failOver(reason: string): void {
    this.#failovers++;
    this.#lastError = reason;
    this.failedOver(reason);
    const backoffMs = failOver(this.#failover, Math.random());
    if (backoffMs === 0) return;
    this.#stopBackoff = this.clock.after(backoffMs, () => {
      this.#stopBackoff = undefined;
      this.#holdExpiringCalls();
      this.#flushSoon(this.#requests);
      this.#flushSoon(this.#watches);
    });
  }

  /**
   * Keeps the calls that will expire at the next tick from being sent. Such a call could be aborted in flight, and its
   * outcome would then be unknown instead of a certain failure.
   */
  #holdExpiringCalls(): void {
    const isExpiring = (call: Call): boolean => this.#timeoutsSince(call, this.#tick + 1) >= call.timeouts;
    this.#postponed = this.#postponed.concat(this.#requests.queued.filter(isExpiring));
    this.#requests.queued = this.#requests.queued.filter((call) => !isExpiring(call));
  }

  #fail(call: Call, failure: Failure): void {
    this.#settle(call, call.tries.outcomeOf(failure));
  }

  #settle(call: Call, outcome: Outcome): void {
    call.resolve(outcome);
    if (call.kind === 'watch') this.#watchCount--;
    if (--this.#openCount > 0) return;
    this.#stopTicker?.();
    this.#stopBackoff?.();
    this.#stopTicker = undefined;
    this.#stopBackoff = undefined;
  }

  #onTick(): void {
    this.#tick++;
    this.#stopTicker = this.clock.after(TICK_MS, () => this.#onTick());
    for (const batch of [...this.#requests.batches, ...this.#watches.batches]) this.#check(batch);
    for (const call of this.#postponed.splice(0)) this.#enqueue(call);
    this.#requests.queued = this.#requests.queued.filter((call) => !this.#expire(call));
    if (this.#tick % SMALL_BATCH_TICKS === 0) this.#batchBytes = BATCH_BYTES;
    if (this.#isStreamed) this.#mergeWatches();
    this.#flushSoon(this.#requests);
    this.#flushSoon(this.#watches);
  }

  /** Fails a POST that has been silent for too long, and retries its calls that have timed out. */
  #check(batch: Batch): void {
    const { request, calls, lane } = batch;
    if (request.hasProgressed) batch.heardTick = this.#tick;
    request.hasProgressed = false;
    const silentTicks = this.#tick - batch.heardTick;
    // A response that pauses after its first bytes shows that no proxy buffers it.
    if (batch.heardTick > batch.sentTick && silentTicks === GAP_TICKS) this.#isStreamed = true;
    if (silentTicks > (request.mayHaveArrived ? SILENT_TICKS : CONNECT_TICKS)) {
      if (lane === this.#watches) this.#isStreamed = false;
      return request.fail(`did not respond for ${silentTicks * TICK_MS} ms`);
    }
    if (lane === this.#watches) return;
    // A call moves to another member, or expires, whenever its age is a whole number of timeouts. With a short
    // `requestTimeoutMs`, that happens before the POST has been silent for long enough to fail.
    const sizeBefore = calls.size;
    for (const call of calls.values()) {
      if (!Number.isInteger(this.#timeoutsSince(call))) continue;
      calls.delete(call.id);
      const error = this.#lastError ?? 'a request timed out';
      this.#retry(batch, call, { error, mayHaveHappened: request.mayHaveArrived });
    }
    // A request that is still connecting would later send the calls that were just reported as not sent.
    if (calls.size < sizeBefore && (calls.size === 0 || !request.mayHaveArrived))
      for (const call of this.#abandon(batch)) this.#enqueue(call);
  }

  #expire(call: Call): boolean {
    if (this.#timeoutsSince(call) < call.timeouts) return false;
    const reason = this.#lastError === undefined ? '' : `: ${this.#lastError}`;
    this.#fail(call, {
      error: `no response within ${this.cluster.requestTimeoutMs} ms${reason}`,
      mayHaveHappened: false,
    });
    return true;
  }

  /**
   * Aborts old POSTs of watches and queues their calls again, so that they share one POST. It finds the smallest batch
   * whose next larger one is at most 4 times its size, and merges all batches up to that limit. Of batches with 1, 10,
   * 30 and 500 calls, it merges the first three. A large batch is thus not resent for each small one.
   */
  #mergeWatches(): void {
    const old = [...this.#watches.batches]
      .filter(({ sentTick, calls }) => this.#tick - sentTick >= MERGE_TICKS && calls.size < BATCH_CALLS / 2)
      .sort((left, right) => left.calls.size - right.calls.size);
    const smallest = old.find(({ calls }, index) => (old[index + 1]?.calls.size ?? Infinity) <= 4 * calls.size);
    if (smallest === undefined) return;
    const limit = 4 * smallest.calls.size;
    for (const batch of old.filter(({ calls }) => calls.size <= limit)) {
      for (const call of this.#abandon(batch)) this.#enqueue(call);
    }
  }
}
