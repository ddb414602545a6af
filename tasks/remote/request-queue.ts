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
  /** The tick at which the application made the call. */
  readonly sinceTick: number;
  readonly resolve: (outcome: Outcome) => void;
  readonly tries: Tries;
  /** From this tick on, the call fails instead of being sent again. A watch ignores it. */
  deadlineTick: number;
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
  /** The queue's `#failovers` when the batch was sent. If that has grown since, the queue has left this address. */
  readonly failovers: number;
  /** The last tick at which bytes had arrived. Undefined until the first do. */
  heardTick: number | undefined;
}

/** The calls that wait to be sent, and the POSTs in flight. Ordinary calls have one lane, and watches have another. */
interface Lane {
  queued: Call[];
  readonly batches: Set<Batch>;
  isFlushScheduled: boolean;
}

/** Timeouts are counted in ticks, so they do not include time in which the event loop was blocked. */
const TICK_MS = 100;
const CONNECT_TICKS = 3_000 / TICK_MS;
/** A member sends a blank line every `KEEP_ALIVE_MS`. A POST fails if that line is 3 s overdue. */
const SILENT_TICKS = (KEEP_ALIVE_MS + 3_000) / TICK_MS;
/** With this many POSTs in flight, further calls wait and then share a POST. */
const BATCHES_MAX = 4;
/** The most calls in one POST. */
const BATCH_CALLS = 5_000;
/** Below the default limit of nginx. If a proxy has a lower limit, batches stay smaller for `SMALL_BATCH_TICKS`. */
const BATCH_BYTES = 1_000_000;
const SMALL_BATCH_TICKS = 60_000 / TICK_MS;
/**
 * A call fails after this long if no member has ever responded, but another server has. The address is then probably
 * wrong.
 */
const WRONG_ADDRESS_TICKS = 5_000 / TICK_MS;
/** A member starts each response within 50 ms, so a longer gap has another cause: a proxy's buffer, or overload. */
const GAP_TICKS = 300 / TICK_MS;
/** The headers of a POST of watches. `wait` asks the member to end the response after that many seconds. */
const LONG_POLL = Object.freeze({ prefer: `wait=${KEEP_ALIVE_MS / 1000}, ${OPAQUE_VALUES}` });
const STREAMED = Object.freeze({ prefer: OPAQUE_VALUES });
/** Watches that have been open for this long are merged, so that slow runs do not need a connection each. */
const MERGE_TICKS = 2_000 / TICK_MS;
/** A merged POST stays open this long. Otherwise a run could end, and leave a full store, while nobody waits for it. */
const OVERLAP_TICKS = 1_000 / TICK_MS;
/** Two batches of watches are merged only if the larger is at most this many times the size of the smaller. */
const MERGE_RATIO = 4;
/** The longest that a new watch waits for others to share its POST. */
const LINGER_MS_MAX = 100;

/**
 * Sends calls to the cluster. The calls of one event loop turn share a POST, and the member answers each with a line.
 * If a POST fails, the queue moves to the next address and sends its calls again, as far as `Tries` allows.
 *
 * For example, 100 concurrent `submit()` calls are queued (`call`) and leave as one POST to member A (`#send`). A
 * answers 60 of them (`#receive`) and dies. The other 40 are queued again (`#end`, `#retry`), and go to member B.
 *
 * An ordinary call fails after `requestTimeoutMs`. A *watch*, such as `run.result()`, waits for as long as it takes,
 * and keeps its POST open. One timer (`#onTick`) drives all timeouts.
 */
export class RequestQueue {
  readonly #requests: Lane = { queued: [], batches: new Set(), isFlushScheduled: false };
  readonly #watches: Lane = { queued: [], batches: new Set(), isFlushScheduled: false };
  /**
   * Calls that are queued again at the next tick. Without this pause, calls that fail at every address would cause a
   * busy loop.
   */
  #postponed: Call[] = [];
  /** Merged batches, with the tick at which they are aborted. Their calls are also queued, or in a newer batch. */
  readonly #replaced = new Map<Batch, number>();
  /** The current address, and the state of the backoff. */
  readonly #failover: Failover;
  /** How often the queue has moved to the next address. */
  #failovers = 0;
  #lastError: string | undefined;
  #lastId = 0;
  #tick = 0;
  /** `requestTimeoutMs` in ticks. It has one extra tick, because a call starts between two ticks. */
  readonly #timeoutTicks: number;
  /** The ticker runs only while there are calls, so an idle process can exit. */
  #stopTicker: (() => void) | undefined;
  /** Set during the pause after every address has failed. Nothing is sent until it ends. */
  #stopBackoff: (() => void) | undefined;
  #openCount = 0;
  #watchCount = 0;
  #batchBytes = BATCH_BYTES;
  #hasReachedMember = false;
  /**
   * True once a response has arrived in parts, which shows that no proxy buffers it. Until then, watches are sent as
   * long polls, which the member ends after a while so that a buffering proxy passes them on.
   */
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
    this.#timeoutTicks = Math.ceil(cluster.requestTimeoutMs / TICK_MS) + 1;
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
      const ticks = { sinceTick: this.#tick, deadlineTick: this.#tick + this.#timeoutTicks };
      this.#enqueue({ id, line, bytes: utf8Bytes(line) + 1, kind, resolve, tries, ...ticks });
    });
  }

  /** Fails all pending and future calls. */
  close(): void {
    this.#isClosed = true;
    for (const batch of this.#replaced.keys()) this.#abandon(batch);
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
    if (lane.isFlushScheduled || lane.queued.length === 0) return;
    lane.isFlushScheduled = true;
    const flush = (): void => this.#flush(lane);
    // Many open watches mean that results take a while, so waiting a little saves connections. The wait is 1 ms at
    // `BATCHES_MAX` open POSTs, and doubles with every two more.
    const excess = lane.batches.size - BATCHES_MAX;
    if (lane === this.#watches && excess >= 0) this.clock.after(Math.min(2 ** (excess / 2), LINGER_MS_MAX), flush);
    else void this.clock.nextTurn().then(flush);
  }

  /** Sends the queued calls that may go now. It is called again when a POST or the backoff ends, and at each tick. */
  #flush(lane: Lane): void {
    lane.isFlushScheduled = false;
    while (lane.queued.length > 0 && this.#stopBackoff === undefined) {
      const waitMs = skipBusyAddresses(this.#failover, this.clock.monotonicMs());
      if (waitMs > 0 || !this.#mayOpenPost(lane)) return;
      this.#send(lane);
    }
  }

  #mayOpenPost(lane: Lane): boolean {
    if (lane === this.#requests) return lane.batches.size < BATCHES_MAX;
    // Watches have no such limit, but wait while a response is slow to start. The member is then overloaded, and more
    // connections would delay those of the workers. Behind a buffering proxy, a slow start means nothing.
    if (!this.#isStreamed) return true;
    return !lane.batches
      .values()
      .filter(({ failovers }) => failovers === this.#failovers)
      .some(({ request, sentTick }) => !request.hasStatus && this.#tick - sentTick >= GAP_TICKS);
  }

  #send(lane: Lane): void {
    const calls = new Map<number, Call>();
    let body = '';
    let bytes = 0;
    for (const call of lane.queued) {
      // The first call goes out even if it is larger than the limit.
      const isTooLarge = calls.size > 0 && bytes + call.bytes > this.#batchBytes;
      if (isTooLarge || calls.size === BATCH_CALLS) break;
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
    const times = { sentTick: this.#tick, heardTick: undefined, failovers: this.#failovers };
    const batch: Batch = { calls, request, lane, address, bytes, isLongPoll, ...times };
    lane.batches.add(batch);
  }

  /** Handles one line of a response. Returns false if a member would not send such a line. */
  #receive(batch: Batch, response: { readonly id?: number | null }): boolean {
    const { id } = response;
    if (id === undefined || !isOutcome(response)) return false;
    this.#hasReachedMember = true;
    if (id === null) {
      // The line is about the whole POST: the member is closing it, and may have executed some of its calls.
      if (!response.ok) batch.request.fail(`closed the connection: ${response.error}`);
      return true;
    }
    const call = batch.calls.get(id);
    // The call has timed out and was taken out of this batch, so this response is too late.
    if (call === undefined) return true;
    batch.calls.delete(call.id);
    if (response.ok) {
      this.#failover.failures = 0;
      this.#lastError = undefined;
      if (this.#replaced.has(batch)) this.#withdraw(call);
      this.#settle(call, response);
    } else if (!this.#replaced.has(batch)) this.#retry(batch, call, response);
    return true;
  }

  /** Removes the resent copy of a watch that its old POST has answered. */
  #withdraw(call: Call): void {
    this.#watches.queued = this.#watches.queued.filter((other) => other !== call);
    this.#postponed = this.#postponed.filter((other) => other !== call);
    this.#removeFrom(this.#watches.batches, call);
  }

  #removeFrom(batches: Iterable<Batch>, { id }: Call): void {
    for (const batch of batches) if (batch.calls.delete(id) && batch.calls.size === 0) this.#abandon(batch);
  }

  /** Handles the calls that a POST has left unanswered. */
  #end(batch: Batch, failure: Failure | undefined): void {
    if (this.#replaced.delete(batch)) return;
    const { lane, calls, address, request } = batch;
    lane.batches.delete(batch);
    if (failure?.retryAfterMs !== undefined)
      this.#failover.notBeforeMs[address] = this.clock.monotonicMs() + failure.retryAfterMs;
    const hasHeard = request.hasProgressed || batch.heardTick !== undefined;
    if (failure?.isTooLarge === true && calls.size > 1) {
      // A proxy refused the POST for its size. Send the calls again in smaller POSTs, oldest first.
      this.#batchBytes = Math.min(this.#batchBytes, batch.bytes / 2);
      lane.queued = [...calls.values(), ...lane.queued].sort((left, right) => left.id - right.id);
    } else if (failure === undefined && batch.isLongPoll && hasHeard) {
      // A long poll has ended normally, and its watches go on in the next one.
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
    this.#replaced.delete(batch);
    return batch.calls.values();
  }

  /**
   * Handles a failed try of one call: leaves the batch's address, and then queues the call again or fails it. Once the
   * call has failed more often than there are addresses, each further try waits for the next tick.
   */
  #retry(batch: Batch, call: Call, failure: Failure): void {
    if (failure.refusal !== undefined) return this.#fail(call, failure);
    // All batches in flight fail for the same reason, which must move the address only once.
    if (batch.failovers === this.#failovers) this.#failOver(failure.error);
    if (failure.mayHaveHappened && call.kind === 'idempotent') this.#extendDeadline(call);
    call.tries.count(failure);
    if (!call.tries.mayRetry || this.#isWrongAddress(call, failure)) this.#fail(call, failure);
    else if (call.tries.failures > this.cluster.urls.length) this.#postponed.push(call);
    else this.#enqueue(call);
  }

  #isWrongAddress({ kind, sinceTick }: Call, { isForeign }: Failure): boolean {
    if (isForeign !== true || this.#hasReachedMember || kind === 'watch') return false;
    return this.#tick - sinceTick >= WRONG_ADDRESS_TICKS;
  }

  /**
   * Gives a write that may have happened the rest of its current timeout and one more, so that a resend can find out.
   * With a timeout of 20 s, a write whose response is lost after 5 s fails after 40 s.
   */
  #extendDeadline(call: Call): void {
    const startedTimeouts = Math.max(1, Math.ceil((this.#tick - call.sinceTick) / this.#timeoutTicks));
    const timeouts = Math.min(UNKNOWN_OUTCOME_TIMEOUTS, startedTimeouts + 1);
    call.deadlineTick = call.sinceTick + timeouts * this.#timeoutTicks;
  }

  #failOver(reason: string): void {
    this.#failovers++;
    this.#lastError = reason;
    this.failedOver(reason);
    const backoffMs = failOver(this.#failover, Math.random());
    if (backoffMs === 0) return;
    this.#stopBackoff = this.clock.after(backoffMs, () => {
      this.#stopBackoff = undefined;
      // A call that expires at the next tick is not sent. It could be aborted in flight, and its outcome would then be
      // unknown instead of a certain failure.
      this.#postponed = this.#postponed.concat(this.#takeExpiredBy(this.#tick + 1));
      this.#flushSoon(this.#requests);
      this.#flushSoon(this.#watches);
    });
  }

  /** Removes and returns the queued calls whose deadline is at or before `tick`. */
  #takeExpiredBy(tick: number): Call[] {
    const { expired = [], waiting = [] } = Object.groupBy(this.#requests.queued, ({ deadlineTick }) =>
      deadlineTick <= tick ? 'expired' : 'waiting',
    );
    this.#requests.queued = waiting;
    return expired;
  }

  #fail(call: Call, failure: Failure): void {
    this.#settle(call, call.tries.outcomeOf(failure));
  }

  #settle(call: Call, outcome: Outcome): void {
    call.resolve(outcome);
    if (call.kind === 'watch') {
      this.#watchCount--;
      this.#removeFrom(this.#replaced.keys(), call);
    }
    if (--this.#openCount > 0) return;
    for (const batch of this.#replaced.keys()) this.#abandon(batch);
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
    for (const call of this.#takeExpiredBy(this.#tick)) this.#expire(call);
    if (this.#tick % SMALL_BATCH_TICKS === 0) this.#batchBytes = BATCH_BYTES;
    for (const [batch, untilTick] of this.#replaced) if (this.#tick >= untilTick) this.#abandon(batch);
    if (this.#isStreamed) this.#mergeWatches();
    this.#flushSoon(this.#requests);
    this.#flushSoon(this.#watches);
  }

  /** Fails a POST that has been silent for too long. */
  #check(batch: Batch): void {
    const { request, lane } = batch;
    if (request.hasProgressed) batch.heardTick = this.#tick;
    request.hasProgressed = false;
    const silentTicks = this.#tick - (batch.heardTick ?? batch.sentTick);
    // A response that pauses after its first bytes shows that no proxy buffers it.
    if (batch.heardTick !== undefined && silentTicks === GAP_TICKS) this.#isStreamed = true;
    if (silentTicks > (request.mayHaveArrived ? SILENT_TICKS : CONNECT_TICKS)) {
      // A buffering proxy could be the cause, so go back to long polls.
      if (lane === this.#watches) this.#isStreamed = false;
      request.fail(`did not respond for ${silentTicks * TICK_MS} ms`);
    } else if (lane === this.#requests) this.#retryTimedOut(batch);
  }

  /**
   * Takes a call out of its POST each time that another `requestTimeoutMs` has passed. It then moves to the next member,
   * or expires. With a short timeout, that happens before the POST has been silent for long enough to fail.
   */
  #retryTimedOut(batch: Batch): void {
    const { request, calls } = batch;
    const timedOut = [...calls.values()].filter(({ sinceTick }) => (this.#tick - sinceTick) % this.#timeoutTicks === 0);
    if (timedOut.length === 0) return;
    for (const call of timedOut) {
      calls.delete(call.id);
      const error = this.#lastError ?? 'a request timed out';
      this.#retry(batch, call, { error, mayHaveHappened: request.mayHaveArrived });
    }
    // A request that is still connecting would later send the calls that were just reported as not sent.
    if (calls.size === 0 || !request.mayHaveArrived) for (const call of this.#abandon(batch)) this.#enqueue(call);
  }

  #expire(call: Call): void {
    const reason = this.#lastError === undefined ? '' : `: ${this.#lastError}`;
    const error = `no response within ${this.cluster.requestTimeoutMs} ms${reason}`;
    this.#fail(call, { error, mayHaveHappened: false });
  }

  /**
   * Merges long-open POSTs of watches, to save connections: it queues their calls again, and aborts them a little later.
   * Only batches of similar size are merged, so that a large batch is not resent for each small one.
   *
   * It finds the smallest batch whose next larger one is within `MERGE_RATIO`, and merges all batches up to that ratio
   * times its size. For batches of 1, 10, 30 and 500 calls, it finds 10, and merges 1, 10 and 30.
   */
  #mergeWatches(): void {
    const old = [...this.#watches.batches]
      .filter(({ sentTick, calls }) => this.#tick - sentTick >= MERGE_TICKS && calls.size < BATCH_CALLS / 2)
      .sort((left, right) => left.calls.size - right.calls.size);
    const smallest = old.find(({ calls }, index) => {
      const partner = old[index + 1];
      return partner !== undefined && partner.calls.size <= MERGE_RATIO * calls.size;
    });
    if (smallest === undefined) return;
    const limit = MERGE_RATIO * smallest.calls.size;
    for (const batch of old.filter(({ calls }) => calls.size <= limit)) {
      this.#watches.batches.delete(batch);
      this.#replaced.set(batch, this.#tick + OVERLAP_TICKS);
      for (const call of batch.calls.values()) this.#enqueue(call);
    }
  }
}
