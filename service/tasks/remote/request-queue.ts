import { failOver, newFailover, type Failover } from '../../../scheduler/remote-client/index.js';
import { encodeLine, KEEP_ALIVE_MS, LINES_TYPE, REQUESTS_PATH, type FailureLine } from '../../control/wire.js';
import type { RequestKind } from '../../client/request-table.js';
import type { Clock } from '../clock.js';
import { MemberRequest, type Failure } from './member-request.js';
import type { Cluster } from './settings.js';
import type { Transport } from './transport.js';

export type Outcome = { readonly ok: true; readonly result: object } | ({ readonly ok: false } & Failure);

interface Call {
  readonly id: number;
  readonly line: string;
  readonly kind: RequestKind;
  readonly deadlineTick: number;
  readonly resolve: (outcome: Outcome) => void;
  failures: number;
  misconfigurations: number;
  mayHaveHappened: boolean;
}

/** The calls that share one POST, and have not been answered yet. */
interface Batch {
  readonly calls: Map<number, Call>;
  readonly request: MemberRequest;
  readonly lane: Lane;
  readonly sentTick: number;
  /** The number of failovers before the batch was sent. */
  readonly failovers: number;
  heardTick: number;
}

interface Lane {
  queued: Call[];
  readonly batches: Set<Batch>;
  isFlushing: boolean;
}

/** Timeouts are counted in ticks, so they do not include time in which the event loop was blocked. */
const TICK_MS = 100;
const CONNECT_TICKS = 3_000 / TICK_MS;
const SILENT_TICKS = (KEEP_ALIVE_MS + 3_000) / TICK_MS;
/** With this many POSTs in flight, further calls wait and then share a POST. */
const BATCHES_MAX = 4;
const BATCH_CALLS = 5_000;
/** A character takes at most 3 bytes, and a member accepts 4 MiB. */
const BATCH_LENGTH = 1_000_000;
/** Watches that have been open for this long are merged, so that slow runs do not need a connection each. */
const MERGE_TICKS = 2_000 / TICK_MS;
const LINGER_MS_MAX = 100;

/** Sends calls to the cluster in batches. It fails over between the addresses, and retries with backoff. */
export class RequestQueue {
  readonly #requests: Lane = { queued: [], batches: new Set(), isFlushing: false };
  /** Watches have their own POSTs, because they keep a POST open. */
  readonly #watches: Lane = { queued: [], batches: new Set(), isFlushing: false };
  /** Calls that have failed at every address. They wait for the next tick, so that they cannot cause a busy loop. */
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
      const line = encodeLine({ id, ...request });
      const deadlineTick = kind === 'watch' ? Infinity : this.#tick + this.cluster.requestTimeoutMs / TICK_MS + 1;
      this.#openCount++;
      if (kind === 'watch') this.#watchCount++;
      this.#stopTicker ??= this.clock.after(TICK_MS, () => this.#onTick());
      this.#enqueue({
        id,
        line,
        kind,
        deadlineTick,
        resolve,
        failures: 0,
        misconfigurations: 0,
        mayHaveHappened: false,
      });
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
      while (lane.queued.length > 0 && this.#stopBackoff === undefined) {
        if (lane === this.#requests && lane.batches.size >= BATCHES_MAX) return;
        this.#send(lane);
      }
    };
    // Many open watches mean that results take a while. Waiting a little then saves connections.
    const excess = lane === this.#watches ? lane.batches.size - BATCHES_MAX : -1;
    if (excess < 0) void this.clock.nextTurn().then(flush);
    else this.clock.after(Math.min(2 ** (excess / 2), LINGER_MS_MAX), flush);
  }

  #send(lane: Lane): void {
    const calls = new Map<number, Call>();
    let body = '';
    for (const call of lane.queued) {
      if (calls.size === BATCH_CALLS || (calls.size > 0 && body.length + call.line.length > BATCH_LENGTH)) break;
      calls.set(call.id, call);
      body += `${call.line}\n`;
    }
    lane.queued = lane.queued.slice(calls.size);
    const { transport, cluster } = this;
    const target = {
      transport,
      cluster,
      address: this.#failover.current,
      path: REQUESTS_PATH,
      contentType: LINES_TYPE,
    };
    const request = new MemberRequest(target, body, {
      message: (message) => this.#receive(batch, message as FailureLine),
      end: (failure) => this.#end(batch, failure),
    });
    const batch = { calls, request, lane, sentTick: this.#tick, heardTick: this.#tick, failovers: this.#failovers };
    lane.batches.add(batch);
  }

  #receive(batch: Batch, response: FailureLine | (Outcome & { readonly id: number })): void {
    // The member is closing the stream, and may have executed some of its requests.
    if (!response.ok && response.id === null) return batch.request.fail(`closed the connection: ${response.error}`);
    const call = batch.calls.get(response.id as number);
    if (call === undefined) return;
    batch.calls.delete(call.id);
    if (!response.ok) return this.#retry(batch, call, response);
    this.#failover.failures = 0;
    this.#lastError = undefined;
    this.#settle(call, response);
  }

  #end(batch: Batch, failure: Failure | undefined): void {
    batch.lane.batches.delete(batch);
    const cause = failure ?? { error: 'the member ended its response early', mayHaveHappened: true };
    for (const call of batch.calls.values()) this.#retry(batch, call, cause);
    this.#flushSoon(batch.lane);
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
    call.mayHaveHappened ||= failure.mayHaveHappened;
    call.misconfigurations = failure.isMisconfigured === true ? call.misconfigurations + 1 : 0;
    const addresses = this.cluster.urls.length;
    const isHopeless = call.kind !== 'watch' && call.misconfigurations >= addresses;
    if (isHopeless || (call.kind === 'once' && call.mayHaveHappened)) this.#fail(call, failure);
    else if (++call.failures > addresses) this.#postponed.push(call);
    else this.#enqueue(call);
  }

  #failOver(reason: string): void {
    this.#failovers++;
    this.#lastError = reason;
    this.failedOver(reason);
    const backoffMs = failOver(this.#failover, Math.random());
    if (backoffMs === 0) return;
    this.#stopBackoff = this.clock.after(backoffMs, () => {
      this.#stopBackoff = undefined;
      this.#flushSoon(this.#requests);
      this.#flushSoon(this.#watches);
    });
  }

  #fail(call: Call, { error, refusal, ...last }: Failure): void {
    const isWrite = call.kind === 'idempotent' || call.kind === 'once';
    const mayHaveHappened = isWrite && (call.mayHaveHappened || last.mayHaveHappened);
    // A refusal promises that nothing has happened, but an earlier try may have succeeded.
    this.#settle(call, {
      ok: false,
      error,
      mayHaveHappened,
      ...(refusal !== undefined && !mayHaveHappened && { refusal }),
    });
  }

  #settle(call: Call, outcome: Outcome): void {
    call.resolve(outcome);
    if (call.kind === 'watch') this.#watchCount--;
    if (--this.#openCount > 0) return;
    this.#stopTicker?.();
    this.#stopBackoff?.();
    this.#stopTicker = this.#stopBackoff = undefined;
  }

  #onTick(): void {
    this.#tick++;
    this.#stopTicker = this.clock.after(TICK_MS, () => this.#onTick());
    for (const batch of [...this.#requests.batches, ...this.#watches.batches]) this.#check(batch);
    for (const call of this.#postponed.splice(0)) this.#enqueue(call);
    this.#requests.queued = this.#requests.queued.filter((call) => !this.#expire(call, false));
    this.#mergeWatches();
  }

  #check(batch: Batch): void {
    const { request, calls } = batch;
    if (request.hasProgressed) batch.heardTick = this.#tick;
    request.hasProgressed = false;
    const silentTicks = this.#tick - batch.heardTick;
    if (silentTicks > (request.mayHaveArrived ? SILENT_TICKS : CONNECT_TICKS))
      return request.fail(`did not respond for ${silentTicks * TICK_MS} ms`);
    if (batch.lane === this.#watches || calls.size === 0) return;
    for (const call of calls.values()) if (this.#expire(call, request.mayHaveArrived)) calls.delete(call.id);
    if (calls.size > 0) return;
    // With a short timeout, the silence above is never reached. Later calls must still try another member.
    this.#abandon(batch);
    if (batch.failovers === this.#failovers) this.#failOver('a request timed out');
    this.#flushSoon(batch.lane);
  }

  #expire(call: Call, mayHaveHappened: boolean): boolean {
    if (this.#tick < call.deadlineTick) return false;
    const reason = this.#lastError === undefined ? '' : `: ${this.#lastError}`;
    this.#fail(call, { error: `no response within ${this.cluster.requestTimeoutMs} ms${reason}`, mayHaveHappened });
    return true;
  }

  /** Merges only batches of a similar size, so a watch is resent a logarithmic number of times. */
  #mergeWatches(): void {
    const old = [...this.#watches.batches]
      .filter(({ sentTick, calls }) => this.#tick - sentTick >= MERGE_TICKS && calls.size < BATCH_CALLS / 2)
      .sort((left, right) => left.calls.size - right.calls.size);
    const first = old.findIndex(({ calls }, index) => (old[index + 1]?.calls.size ?? Infinity) <= 4 * calls.size);
    if (first < 0) return;
    const limit = 4 * old[first]!.calls.size;
    for (const batch of old.filter(({ calls }) => calls.size <= limit)) {
      for (const call of this.#abandon(batch)) this.#enqueue(call);
    }
  }
}
