import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { inVirtualTime, performance, sleep as wait } from '../../runtime/node/real-time.js';
import { copyPlain } from '../../runtime/schema/data.js';
import { reasonOf, whyNotKept, type RunRecord } from '../../scheduler/model/index.js';
import { schedulerObservation } from '../../scheduler/observations.js';
import type { SchedulerRequest } from '../../scheduler/requests/index.js';
import { inItsVersion } from '../../scheduler/rollouts/index.js';
import { rowOf, type Verb } from '../../service/client/request-table.js';
import type { RequestFailure, SchedulerReply } from '../../service/client/scheduler-client.js';
import type { NodeConfig } from '../../service/config/config.js';
import { workerActorOf } from '../../service/config/topology.js';
import { readHeldBack } from '../../service/control/held-back.js';
import { resultsOf, type RunResults } from '../../service/control/run-results.js';
import type { ConfigChanges } from '../../service/lifecycle/reload.js';
import { drainRunner } from '../../service/lifecycle/shutdown.js';
import { attemptEndIn } from '../../service/log/failure-log.js';
import type { Log } from '../../service/log/log.js';
import type { ConfiguredNode } from '../../service/node/configured-node.js';
import type { LogPage, LogQuery } from '../../service/run-logs/lines.js';
import { decodedResult, decodeValue } from '../../service/values/decode.js';
import type { Backend, BackendOwner } from '../backend/backend.js';
import { closedBefore } from '../connection.js';
import type { AttemptDetails, AttemptEnd } from '../events.js';
import { UNKNOWN_OUTCOME_TIMEOUTS, unwrapReply } from '../requests.js';
import type { NodeClient, SchedulerHost } from './host.js';
import type { ReadConfig } from './node-config.js';

/** At shutdown, how long to wait for pending requests, such as `run.result()`, after the last attempt has finished. */
const PENDING_REQUESTS_MS = 500;

/** A node in this process. It holds the data or is a member of the cluster, and runs the handlers. */
export class EmbeddedBackend implements Backend {
  readonly coordinator: string;
  readonly #started: Promise<void>;
  // `#start` sets these three, and `start` returns the backend only after that.
  #node!: ConfiguredNode;
  #client!: NodeClient;
  #results!: RunResults;

  private constructor(
    private readonly host: SchedulerHost,
    private readonly owner: BackendOwner,
    private readonly readConfig: ReadConfig,
    config: NodeConfig,
    readonly log: Log,
  ) {
    this.coordinator = config.coordinator;
    this.#started = this.#start(config);
  }

  static async start(host: SchedulerHost, owner: BackendOwner, readConfig: ReadConfig): Promise<Backend> {
    const config = readConfig(owner.settings);
    const log = owner.logAs(host.node ?? config.node);
    const backend = new EmbeddedBackend(host, owner, readConfig, config, log);
    await backend.#started;
    return backend;
  }

  ask(request: SchedulerRequest): Promise<SchedulerReply> {
    const reply = this.#client.ask(request);
    if (request.type === 'submit') this.#results.track(request, reply);
    // Only an idempotent request is safe to resend when its outcome is unknown.
    return rowOf(request.type as Verb).kind === 'idempotent'
      ? reply.then((first) => (first.ok ? first : this.#resend(request, first)))
      : reply;
  }

  nextSubmissionId(): string {
    return this.#client.nextSubmissionId();
  }

  ended(runId: string): Promise<RunRecord | null> {
    const { host } = this;
    const pollOrWatch = (): Promise<RunRecord | null> => host.pollRun?.(this.#client, runId) ?? this.#watchEnd(runId);
    const ended = inVirtualTime(host.time, pollOrWatch);
    return host.awaitResult?.(runId, ended) ?? ended;
  }

  async heldBack(executionId: string): Promise<string | undefined> {
    const shown = unwrapReply(await this.ask({ type: 'show', executionId }));
    if (shown.type !== 'shown' || shown.execution === null) return undefined;
    const reasons = await readHeldBack(
      async (request) => unwrapReply(await this.#node.ask(request)),
      [shown.execution],
      this.host.time?.wallMs() ?? Date.now(),
    );
    return reasons.get(executionId);
  }

  async readLogs(query: LogQuery): Promise<LogPage | null> {
    const response = unwrapReply(await this.#node.ask({ verb: 'logs', ...query }));
    return response.type === 'logs' ? response.page : null;
  }

  functionsAdded(): void {
    this.#node.functionsAdded();
  }

  reload(): ConfigChanges {
    return this.#node.reload(this.readConfig(this.owner.settings));
  }

  async close(graceMs: number): Promise<void> {
    try {
      await drainRunner(this.#node.node, workerActorOf(this), graceMs);
      const untilMs = performance.now() + Math.min(graceMs, PENDING_REQUESTS_MS);
      // Callers of `run.result()` should still get the last results. The store reports those before it responds to a
      // new read. So send a read, ignore its reply, and let the loop below wait for it.
      if (this.#results.isAwaited) void this.ask({ type: 'workers' });
      const hasPendingRequests = (): boolean => this.#client.waitingCount > 0 || this.#results.isReading;
      while (hasPendingRequests() && performance.now() < untilMs) await wait(5);
      this.#client.close();
      await this.#node.stop();
    } finally {
      this.#results.close();
    }
  }

  async #start(config: NodeConfig): Promise<void> {
    const { log, owner } = this;
    this.#node = await this.host.startNode(config, {
      log,
      functions: owner.functions,
      // A node with a configuration file opens a control socket, for the command line.
      isControlled: 'config' in owner.settings,
      observed: (record) => this.#observed(record),
      halted(reason) {
        log('error', 'halted', { reason });
        owner.halted(reason);
      },
    });
    this.#client = this.host.connect(this.#node.node);
    this.#results = resultsOf(this.#node.node);
  }

  /** Repeats a request while its outcome is unknown. */
  async #resend(request: SchedulerRequest, failure: RequestFailure, tries = 1): Promise<SchedulerReply> {
    if (!failure.mayHaveHappened || tries === UNKNOWN_OUTCOME_TIMEOUTS) {
      // Even if this try had no effect, an earlier one may have had.
      return tries === 1 ? failure : { ok: false, error: failure.error, mayHaveHappened: true };
    }
    const reply = await this.#client.ask(request);
    return reply.ok ? reply : this.#resend(request, reply, tries + 1);
  }

  #watchEnd(runId: string): Promise<RunRecord | null> {
    return new Promise((resolve, reject) =>
      this.#results.listen(runId, {
        // The run's event is emitted before `result()` resolves. If several callers share the record, each gets a copy.
        ended: (run, isShared) => this.owner.events.afterEventOf(run, () => resolve(isShared ? copyPlain(run) : run)),
        failed: (_error, isFinal) => {
          if (isFinal) reject(closedBefore(runId));
        },
      }),
    );
  }

  /** Turns an observation of the node into an event such as `completed`, if it says that an attempt has ended. */
  #observed(record: ObservedRecord): void {
    const { events } = this.owner;
    const snoozed = schedulerObservation(record, 'attempt-snoozed');
    if (snoozed !== undefined) events.snoozed(snoozed.executionId);
    const stored = attemptEndIn(record);
    if (stored === undefined) return;
    const end = { runId: stored.executionId, attempt: stored.attempt, outcome: stored.outcome };
    events.stored(end, stored.state, () => this.#readDetails(end));
  }

  async #readDetails(end: AttemptEnd): Promise<AttemptDetails> {
    // While starting, the node may already reclaim attempts that were running before a restart.
    const reply = await this.#started.then(
      () => this.ask({ type: 'show', executionId: end.runId }),
      () => undefined,
    );
    const run = reply?.ok === true && reply.result.type === 'shown' ? reply.result.execution : null;
    return storedDetails(end, run ?? undefined);
  }
}

/** Builds an event's details from the run's record, for an attempt whose handler did not provide them. */
function storedDetails({ runId, attempt, outcome }: AttemptEnd, run: RunRecord | undefined): AttemptDetails {
  const executor = run && inItsVersion(run).task.executor;
  // If the run could not be read, the task id is the part of the run id before its first separator.
  const work =
    executor?.kind === 'function'
      ? { task: executor.name, input: decodeValue(executor.input, executor.inputTypes) }
      : { task: run?.task.id ?? runId.replace(/[=~@].*/, ''), input: undefined };
  if (outcome === 'succeeded') {
    const hasResult = run !== undefined && whyNotKept(run.result) === undefined;
    return { ...work, result: hasResult ? decodedResult(run) : undefined };
  }
  const ended = run?.history.findLast((one) => one.attempt === attempt);
  return { ...work, error: new Error(ended === undefined ? `the attempt ended as ${outcome}` : reasonOf(ended)) };
}
