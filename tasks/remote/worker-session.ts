import { assert } from '../../runtime/assert.js';
import {
  clearImmediate,
  clearTimeout,
  performance,
  setImmediate,
  setTimeout,
  waitUntil,
} from '../../runtime/node/real-time.js';
import type { DurableWork, JournalCall, JournalReply } from '../../scheduler/durable/index.js';
import type { AttemptResult, WorkInput } from '../../scheduler/model/index.js';
import {
  callJournal,
  closeWorker,
  configureWorker,
  finishWork,
  newRemoteWorker,
  receiveResponse,
  reportProgress,
  wakeWorker,
  type RefusalCode,
  type RemoteWorker,
  type RemoteWorkerEvent,
  type RemoteWorkerPort,
  type StoredResult,
  type Undelivered,
  type WorkerRequest,
  type WorkerResponse,
} from '../../scheduler/remote-client/index.js';
import { OLD_CLUSTER } from '../../service/control/old-releases.js';
import { encodeOpaqueLine, OPAQUE_VALUES, WORKER_PATH } from '../../service/control/wire.js';
import type { Executor } from '../../service/executors/executor.js';
import { handedOver, type ClusterLink } from '../../service/executors/supervised-attempt.js';
import { traced } from '../../service/executors/traced-executor.js';
import { WorkRouter } from '../../service/executors/work-router.js';
import type { FailureLog } from '../../service/log/failure-log.js';
import type { Log } from '../../service/log/log.js';
import type { LogChunk } from '../../service/run-logs/lines.js';
import { LogBuffer } from '../../service/run-logs/log-buffer.js';
import { inNodeContext } from '../../service/process/async-context.js';
import { SchedulerUnavailable, TaskRejected } from '../errors.js';
import { MemberRequest, type Failure } from './member-request.js';
import { sendLogs } from './send-logs.js';
import type { Cluster } from './settings.js';
import type { Transport } from './transport.js';
import { settledWithin } from '../../service/client/settled-within.js';
import type { WorkerSettings } from './worker-settings.js';

/** An attempt, from its start until its result has been acknowledged. */
export interface RemoteAttempt {
  readonly work: WorkInput;
  result?: AttemptResult;
}

export interface SessionOptions {
  readonly cluster: Cluster;
  readonly transport: Transport;
  readonly settings: WorkerSettings;
  readonly executors: ReadonlyMap<string, Executor>;
  /** The task types that the executors can run now. */
  types(): readonly string[];
  readonly log: Log;
  readonly failures: FailureLog;
  /** Called when the outcome of an attempt is durable. */
  stored?(result: StoredResult, attempt: RemoteAttempt): void;
  journalReplied?(reply: JournalReply): void;
}

/** At shutdown, how long to wait until the outcomes of aborted attempts are stored. After that, they count as lost. */
const REPORT_MS = 2_000;
/** At shutdown, an idle worker waits this long for the cluster to respond. */
const UNRESPONSIVE_MS = 500;

/** A result, or the end of the session, waits at most this long for the handlers' log lines to be sent. */
const LOGS_MS = 1_000;
/** An abandoned request stays open for at most this long. */
const ABANDONED_MS = 15_000;
const HEADERS = Object.freeze({ prefer: OPAQUE_VALUES, 'user-agent': 'orrery' });

/**
 * The session of a remote worker. The protocol is a pure state machine, in `scheduler/remote-client`. This class is its
 * port: it provides real timers and HTTP, and passes the attempts to the executors.
 *
 * Calls go both ways. This class reports events with functions such as `receiveResponse(this, this.#worker, …)`, where
 * `#worker` is the machine's state. The machine acts by calling back: `send`, `setTimer`, `startWork`, `emit` and so
 * on. It identifies each attempt by a `workId`.
 */
export class WorkerSession implements RemoteWorkerPort {
  readonly #worker: RemoteWorker;
  readonly #router: WorkRouter;
  readonly #requests = new Map<number, MemberRequest>();
  readonly #attempts = new Map<number, RemoteAttempt>();
  /** Finds an attempt's id from its input. An executor may get a copy of the input, so `work.durable` is a key too. */
  readonly #workIds = new WeakMap<WorkInput | DurableWork, number>();
  readonly #logs = new LogBuffer((chunks) => this.#sendLogs(chunks));
  /** The address of the latest request. Log lines are sent there too. */
  #address = 0;
  /** After a response with `Retry-After`, no log lines are sent before this time. */
  #logsNotBeforeMs = 0;
  #timeout: NodeJS.Timeout | undefined;
  #immediate: NodeJS.Immediate | undefined;
  #offeredTypes: readonly string[];
  /** The session's id, once it has been opened. */
  #session: string | undefined;
  #isStopping = false;
  /** Set while the worker is disconnected. */
  #problem: { readonly code: RefusalCode; readonly message: string } | undefined;
  /** Set if the last response said that the token may not open a session. */
  #isTokenRefused = false;

  /** Starts to connect, and keeps reconnecting until `close`. */
  constructor(private readonly options: SessionOptions) {
    const { cluster, settings, executors, failures } = options;
    const { name, slots, labels, queues, leaseMs, abortGraceMs } = settings;
    const link: ClusterLink = {
      logs: this.#logs,
      sendProgress: (work, value, types) => reportProgress(this, this.#worker, this.#workIdOf(work), value, types),
    };
    this.#router = new WorkRouter(
      (workId, result) => this.#finish(workId, result as AttemptResult),
      (work, reason) => failures.attemptFailed(work, reason),
      link,
      { stalledMs: () => 0, abortGraceMs },
    );
    for (const [kind, executor] of executors) this.#router.register(kind, traced(executor, name));
    this.#offeredTypes = options.types();
    const offer = { labels, queues, types: this.#offeredTypes };
    this.#worker = newRemoteWorker({ name, addresses: cluster.urls.length, slots, offer, leaseMs }, Math.random());
    wakeWorker(this, this.#worker);
  }

  /** Resolves once the session is open. Rejects with `TaskRejected` or `SchedulerUnavailable`. */
  async opened(): Promise<void> {
    const { requestTimeoutMs } = this.options.cluster;
    const isRefused = (): boolean =>
      this.#isTokenRefused || this.#problem?.code === 'invalid' || this.#problem?.code === 'unsupported';
    await waitUntil(() => this.#session !== undefined || this.#isStopping || isRefused(), requestTimeoutMs);
    if (this.#session !== undefined) return;
    const message = `cannot start as a worker: ${this.#problem?.message ?? `no response within ${requestTimeoutMs} ms`}`;
    throw isRefused() ? new TaskRejected(message) : new SchedulerUnavailable(message, false);
  }

  /** Announces the task types, if some were added. */
  typesAdded(): void {
    const types = this.options.types();
    if (this.#isStopping || types.length === this.#offeredTypes.length) return;
    this.#offeredTypes = types;
    this.#offer({ slots: this.options.settings.slots });
  }

  /** Takes no more work, and waits up to `graceMs` for running attempts. Aborts the rest, and ends the session. */
  async close(graceMs: number): Promise<void> {
    const worker = this.#worker;
    const sinceMs = performance.now();
    const isIdleWithoutResponse = (): boolean =>
      worker.attempts.size === 0 && performance.now() - sinceMs > UNRESPONSIVE_MS;
    const isDrained = (): boolean => worker.phase === 'drained' || isIdleWithoutResponse();
    this.#isStopping = true;
    if (this.#session !== undefined) {
      this.#offer({ slots: 0 });
      await waitUntil(isDrained, graceMs);
      await this.#router.handOver();
      await waitUntil(isDrained, REPORT_MS);
    }
    await settledWithin(this.#logs.close(), LOGS_MS);
    closeWorker(this, worker);
    await waitUntil(() => worker.phase === 'closed', REPORT_MS);
    this.#router.stop();
    for (const requestId of this.#requests.keys()) this.#abort(requestId);
    this.#clearTimer();
  }

  callJournal(call: JournalCall, work: WorkInput): void {
    inNodeContext(undefined, () => callJournal(this, this.#worker, this.#workIdOf(work.durable), call));
  }

  journalReplied(_workId: number, reply: JournalReply): void {
    this.options.journalReplied?.(reply);
  }

  nowMs(): number {
    return performance.now();
  }

  random(): number {
    return Math.random();
  }

  send(requestId: number, address: number, request: WorkerRequest): void {
    const { transport, cluster } = this.options;
    this.#address = address;
    // A request within a session can be resent if a proxy could not reach a member. A poll is not: its failure is the
    // first sign that the session's member has died, and the machine must see it to resume the session elsewhere.
    const isInSession = 'member' in request;
    const isRepeatable = isInSession && request.type !== 'poll';
    const endpoint = { path: WORKER_PATH, contentType: 'application/json', headers: HEADERS };
    const target = { transport, cluster, address, isRepeatable, ...endpoint };
    let response: WorkerResponse | undefined;
    const sent = new MemberRequest(target, encodeOpaqueLine(request), {
      message(message) {
        response = responseTo(request, message);
        return response !== undefined;
      },
      end: (failure) => {
        this.#requests.delete(requestId);
        this.#isTokenRefused = failure?.refusal === 'unauthorized' || failure?.refusal === 'forbidden';
        receiveResponse(this, this.#worker, requestId, response ?? refusalOf(failure));
        // The machine drops an attempt when its report is acknowledged, or when the session is lost.
        if (request.type === 'report' || this.#problem !== undefined) this.#forgetAcknowledged();
      },
    });
    this.#requests.set(requestId, sent);
  }

  /**
   * The machine no longer needs the response. The request still gets time to finish, because aborting it would close
   * its connection, and a busy member is slow to accept a new one.
   */
  abandon(requestId: number): void {
    setTimeout(() => this.#abort(requestId), Math.min(this.#worker.leaseMs, ABANDONED_MS)).unref();
  }

  setTimer(delayMs: number): void {
    this.#clearTimer();
    const wake = (): void => {
      this.#immediate = undefined;
      this.#timeout = undefined;
      wakeWorker(this, this.#worker);
    };
    if (delayMs === 0) this.#immediate = setImmediate(wake);
    else this.#timeout = setTimeout(wake, delayMs);
  }

  startWork(workId: number, work: WorkInput): void {
    this.#attempts.set(workId, { work });
    this.#workIds.set(work, workId);
    if (work.durable !== undefined) this.#workIds.set(work.durable, workId);
    // The command was sent before the member knew that this worker is stopping.
    if (this.#isStopping) setImmediate(() => this.#finish(workId, handedOver(false)));
    else this.#router.start(workId, work.executor.kind, work);
  }

  abortWork(workId: number): void {
    this.#router.abort(workId);
  }

  cancelWork(workId: number, reason: string): void {
    const attempt = this.#attempts.get(workId);
    assert(attempt !== undefined, 'only a started attempt is cancelled');
    attempt.result = { ok: false, error: reason, mayHaveHappened: true };
    if (!this.#isStopping) this.options.failures.attemptFailed(attempt.work, reason);
    this.#router.cancel(workId);
  }

  emit(event: RemoteWorkerEvent): void {
    const { log, cluster } = this.options;
    if (event.type === 'stored') return this.#stored(event.results);
    if (event.type === 'connected') {
      if (this.#problem !== undefined || this.#session !== event.session)
        log('info', 'worker-connected', { session: event.session, member: event.member });
      this.#session = event.session;
      this.#problem = undefined;
    } else if (event.type === 'disconnected') {
      const { code, message, address } = event;
      // A worker retries every few seconds, so only a new kind of problem is logged.
      if (code !== this.#problem?.code)
        log('warn', 'worker-disconnected', { url: cluster.urls[address], reason: message });
      this.#problem = { code, message };
    }
  }

  #workIdOf(work: WorkInput | DurableWork | undefined): number {
    const workId = work && this.#workIds.get(work);
    assert(workId !== undefined, 'this session has started the attempt');
    return workId;
  }

  #abort(requestId: number): void {
    this.#requests.get(requestId)?.abort();
    this.#requests.delete(requestId);
  }

  #offer({ slots }: { readonly slots: number }): void {
    const { labels, queues } = this.options.settings;
    configureWorker(this, this.#worker, { slots, offer: { labels, queues, types: this.#offeredTypes } });
  }

  #finish(workId: number, result: AttemptResult): void {
    const attempt = this.#attempts.get(workId);
    if (attempt !== undefined) attempt.result ??= result;
    const report = (): void => finishWork(this, this.#worker, workId, result);
    // Send the attempt's log lines before its result, so that the log is complete when the run has finished.
    if (attempt === undefined || !this.#logs.hasUnsent(attempt.work)) report();
    else void settledWithin(this.#logs.flush(), LOGS_MS).then(report);
  }

  /** Resolves with false if the lines should be sent again later. */
  async #sendLogs(chunks: readonly LogChunk[]): Promise<boolean> {
    const { transport, cluster, log } = this.options;
    if (performance.now() < this.#logsNotBeforeMs) return false;
    const failure = await sendLogs({ transport, cluster, address: this.#address }, chunks);
    this.#logsNotBeforeMs = performance.now() + (failure?.retryAfterMs ?? 0);
    if (failure?.refusal !== undefined) log('warn', 'logs-refused', { reason: failure.error });
    return failure === undefined || failure.refusal !== undefined;
  }

  /**
   * Passes each durable result to `options.stored`, with its attempt. The machine has already dropped those attempts.
   */
  #stored(results: readonly StoredResult[]): void {
    if (this.options.stored === undefined) return;
    const acknowledged = new Map<string, RemoteAttempt>();
    for (const [workId, attempt] of this.#attempts) {
      if (!this.#worker.attempts.has(workId))
        acknowledged.set(`${attempt.work.attempt} ${attempt.work.executionId}`, attempt);
    }
    for (const result of results) {
      const attempt = acknowledged.get(`${result.attempt} ${result.executionId}`);
      if (attempt !== undefined) this.options.stored(result, attempt);
    }
  }

  #forgetAcknowledged(): void {
    for (const workId of this.#attempts.keys()) if (!this.#worker.attempts.has(workId)) this.#attempts.delete(workId);
  }

  #clearTimer(): void {
    clearTimeout(this.#timeout);
    clearImmediate(this.#immediate);
  }
}

/** The type of each request's response, and a field that it must have. */
const RESPONSES: Readonly<Record<WorkerRequest['type'], readonly [type: WorkerResponse['type'], field: string]>> =
  Object.freeze({
    open: ['session', 'epoch'],
    resume: ['session', 'epoch'],
    heartbeat: ['renewed', 'isPolling'],
    poll: ['commands', 'cursor'],
    report: ['reported', 'stored'],
    call: ['called', 'type'],
    close: ['closed', 'type'],
  });

/** Returns undefined for other JSON, such as an error document of a gateway. */
function responseTo(request: WorkerRequest, message: object): WorkerResponse | undefined {
  const response = message as WorkerResponse;
  const [type, field] = response.type === 'refused' ? ['refused', 'code'] : RESPONSES[request.type];
  if (response.type !== type || !(field in response)) return undefined;
  // Every cluster at the version of 0.5.0 or later offers outcomes.
  const isOldCluster = response.type === 'session' && response.offersOutcomes !== true;
  return isOldCluster ? { type: 'refused', code: 'unsupported', message: OLD_CLUSTER } : response;
}

function refusalOf(failure: Failure | undefined): WorkerResponse | Undelivered {
  const { refusal, isTooLarge, retryAfterMs } = failure ?? {};
  const message = failure?.error ?? 'the response is empty; check the address';
  if (refusal === undefined) return { type: 'undelivered', message, isTooLarge, retryAfterMs };
  // The cluster ends the sessions of a revoked token, so their attempts must stop.
  return { type: 'refused', code: refusal === 'invalid' ? 'invalid' : 'ended', message };
}
