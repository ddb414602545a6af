import { ignoreFakeTimers, performance, setImmediate, waitUntil } from '../../runtime/node/real-time.js';
import { typesOfFunctions } from '../../service/executors/function/function-executor.js';
import { isTerminal } from '../../scheduler/model/index.js';
import { SESSION_LIMITS } from '../../scheduler/remote-client/index.js';
import type { StoredResult } from '../../scheduler/remote-client/index.js';
import type { SchedulerRequest } from '../../scheduler/requests/index.js';
import type { SchedulerReply } from '../../service/client/scheduler-client.js';
import { askTraced } from '../../service/client/traced-request.js';
import { FunctionExecutor } from '../../service/executors/function/function-executor.js';
import { FailureLog } from '../../service/log/failure-log.js';
import type { Log } from '../../service/log/log.js';
import { decodeValue } from '../../service/values/decode.js';
import type { Backend, BackendOwner } from '../backend/backend.js';
import type { AttemptDetails } from '../events.js';
import { nodeClock } from '../backend/node-clock.js';
import {
  COMMON_SETTINGS,
  REMOTE_SETTINGS,
  requireKnownSettings,
  slotsOf,
  type RemoteSettings,
  type SchedulerSettings,
} from '../settings.js';
import { CachingJournalLink } from './journal-cache.js';
import { NodeTransport, WORKER_IDLE_MS } from './node-transport.js';
import { RemoteConnection } from './remote-connection.js';
import { RequestQueue } from './request-queue.js';
import { clusterOf, type Cluster } from './settings.js';
import { WorkerSession, type RemoteAttempt } from './worker-session.js';
import { workerSettingsOf, type WorkerSettings } from './worker-settings.js';

/** At shutdown, how long a worker waits for `run.result()` after its last attempt has finished. */
const LAST_RESULTS_MS = 500;
/** During an outage, the client fails over every few seconds. It logs that at most this often. */
const WARN_EVERY_MS = 30_000;

/** Connects a `Scheduler` to a cluster over HTTP. It opens a worker session once the scheduler has a handler. */
export class RemoteBackend extends RemoteConnection implements Backend {
  /** `start` sets it from the cluster's response, before it returns the backend. */
  coordinator = '';
  readonly #failures: FailureLog;
  readonly #journal = new CachingJournalLink((call, work) => this.#session?.callJournal(call, work));
  #session: WorkerSession | undefined;
  #isAnnounceScheduled = false;
  #isClosing = false;

  private constructor(
    private readonly owner: BackendOwner,
    private readonly cluster: Cluster,
    private readonly settings: WorkerSettings,
    private readonly transports: { readonly calls: NodeTransport; readonly worker: NodeTransport },
    readonly log: Log,
  ) {
    super(new RequestQueue(cluster, transports.calls, nodeClock(), failoverWarning(log)));
    this.#failures = new FailureLog(log);
  }

  /** Rejects with TypeError, `TaskRejected` or `SchedulerUnavailable`. */
  static async start(owner: BackendOwner): Promise<Backend> {
    ignoreFakeTimers();
    const given = owner.settings as SchedulerSettings & RemoteSettings;
    requireKnownSettings(given, [...REMOTE_SETTINGS, ...COMMON_SETTINGS], 'a url');
    const cluster = clusterOf(given);
    // One lease covers all attempts of the session.
    const { leaseMsDefault, leaseMsMax } = SESSION_LIMITS;
    const { leaseMs = Math.min(Math.max(leaseMsDefault, owner.longestLeaseMs), leaseMsMax) } = given;
    const settings = workerSettingsOf({ ...given, slots: slotsOf(given), leaseMs });
    const log = owner.logAs(settings.name);
    const ca = authorityOf(given);
    const transports = { calls: new NodeTransport(ca), worker: new NodeTransport(ca, { idleMs: WORKER_IDLE_MS }) };
    const backend = new RemoteBackend(owner, cluster, settings, transports, log);
    try {
      backend.coordinator = await backend.hello();
      backend.#announce();
      await backend.#session?.opened();
    } catch (error) {
      await backend.close(0);
      throw error;
    }
    return backend;
  }

  override ask(request: SchedulerRequest): Promise<SchedulerReply> {
    return askTraced(request, (traced) => super.ask(traced));
  }

  /** Handlers that are added in one event loop turn are announced together. */
  functionsAdded(): void {
    if (this.#isAnnounceScheduled) return;
    this.#isAnnounceScheduled = true;
    setImmediate(() => this.#announce());
  }

  async close(graceMs: number): Promise<void> {
    const { queue } = this;
    const untilMs = performance.now() + graceMs;
    this.#isClosing = true;
    if (this.#session !== undefined) {
      await this.#session.close(graceMs);
      await waitUntil(() => queue.watchCount === 0, Math.min(graceMs, LAST_RESULTS_MS));
    }
    await waitUntil(() => queue.requestCount === 0, untilMs - performance.now());
    queue.close();
    for (const transport of Object.values(this.transports)) transport.close();
    this.#journal.clear();
    this.#failures.close();
  }

  /** Tells the cluster which handlers this process has. The first handler opens the worker session. */
  #announce(): void {
    const { cluster, transports, settings, log, owner } = this;
    this.#isAnnounceScheduled = false;
    if (this.#isClosing || owner.functions.size === 0 || settings.slots === 0) return;
    if (this.#session !== undefined) return this.#session.typesAdded();
    const failures = this.#failures;
    const journal = this.#journal;
    // The effect sink and the Lamport clock belong to a node, and a remote worker has neither.
    const [sinkUrl, lamport] = ['', (): number => 0];
    const executor = new FunctionExecutor(owner.functions, sinkUrl, lamport, {
      resultForm: () => 'opaque',
      resultNotKept: (work, reason) => failures.warn('result-not-kept', work, reason),
      durable: { journal, abortGraceMs: settings.abortGraceMs, warn: failures.warn.bind(failures) },
    });
    this.#session = new WorkerSession({
      cluster,
      transport: transports.worker,
      settings,
      log,
      failures,
      executors: new Map([['function', executor]]),
      types: () => typesOfFunctions(owner.functions),
      journalReplied: (reply) => journal.replied(reply),
      stored: (result, attempt) => this.#emit(result, attempt),
    });
  }

  #emit({ executionId: runId, attempt, outcome, state }: StoredResult, ended: RemoteAttempt): void {
    if (isTerminal(state)) this.#journal.evict(runId);
    const read = (): Promise<AttemptDetails> => Promise.resolve(detailsOf(ended));
    this.owner.events.stored({ runId, attempt, outcome }, state, read);
  }
}

/** A worker's token cannot read runs, so the details come from the attempt itself. */
function detailsOf({ work: { executor, taskId }, result }: RemoteAttempt): AttemptDetails {
  const work =
    executor.kind === 'function'
      ? { task: executor.name, input: decodeValue(executor.input, executor.inputTypes) }
      : { task: taskId, input: undefined };
  if (result?.ok === true) return { ...work, result: decodeValue(result.value, result.types) };
  return { ...work, error: new Error(result?.error.split('\n', 1)[0]) };
}

/**
 * Returns `ca` as a string. Throws if it holds no certificate, because Node would silently trust the public authorities
 * instead.
 */
function authorityOf({ ca }: RemoteSettings): string | undefined {
  const text = ca instanceof Uint8Array ? new TextDecoder().decode(ca) : ca;
  if (text === undefined || (typeof text === 'string' && text.includes('BEGIN CERTIFICATE'))) return text;
  throw new TypeError('ca: does not contain a certificate; pass the contents of a PEM file, not its path');
}

function failoverWarning(log: Log): (reason: string) => void {
  let quietUntilMs = performance.now();
  return (reason) => {
    if (performance.now() < quietUntilMs) return;
    quietUntilMs = performance.now() + WARN_EVERY_MS;
    log('warn', 'request-retried', { reason });
  };
}
