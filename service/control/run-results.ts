import type { KeyValue, WatchEvent } from '../../protocols/coordinator/index.js';
import type { RunningNode } from '../../runtime/node/index.js';
import { clearInterval, setInterval } from '../../runtime/node/real-time.js';
import { isTerminal } from '../../scheduler/index.js';
import type { Execution, TypedResult } from '../../scheduler/model/index.js';
import { executionIn, KEYS, lastPartOf } from '../../scheduler/store/index.js';
import { StoreReader } from '../backup/store-reader.js';
import type { RequestFailure, SchedulerClient } from '../client/scheduler-client.js';

/** A run that succeeded and has no steps is reported without its record, which holds the whole input. */
export type RunResult =
  | ({ readonly type: 'succeeded' } & TypedResult)
  | { readonly type: 'shown'; readonly execution: Execution | null };

export type ResultReply = { readonly ok: true; readonly result: RunResult } | RequestFailure;

/** Receives a function that decodes the reply. A slow client's replies stay encoded, and are shared with others. */
export type ResultListener = (reply: () => ResultReply) => void;

/** A run that was submitted through this node while it watched the store. The watch cannot miss the run's end. */
export interface SubmittedRun {
  /** Set once the store has created the run. */
  isCreated: boolean;
  entry: KeyValue | undefined;
}

const CHECK_MS = 1_000;
/** The watch is closed after this many checks have found no listener. */
const IDLE_CHECKS = 30;
/** One awaited run is read again after this many checks, to detect a watch that has stopped without notice. */
const CHECKS_PER_PROBE = 10;
/** Between one and two times this many submitted runs are remembered. */
const SUBMITTED_MAX = 16_384;
/** A longer record is read again on request, and not kept in memory. */
const KEPT_LENGTH = 1_024;

/** Notifies listeners when runs finish, through whichever member. All listeners share one watch of the store. */
export class RunResults {
  readonly #listeners = new Map<string, Set<ResultListener>>();
  readonly #store: StoreReader;
  readonly #following: Promise<void>;
  readonly #timer = setInterval(() => this.#check(), CHECK_MS).unref();
  #submitted = new Map<string, SubmittedRun>();
  #submittedEarlier = new Map<string, SubmittedRun>();
  #state: 'starting' | 'watching' | 'ended' = 'starting';
  #checks = 0;
  #idleChecks = 0;

  constructor(
    node: Pick<RunningNode, 'connect'>,
    private readonly scheduler: Pick<SchedulerClient, 'ask'>,
    private readonly findOutage: () => string | undefined,
  ) {
    this.#store = new StoreReader(node, (events) => this.#changed(events), KEYS.doneExecutions);
    this.#following = this.#store.follow().then(
      () => void (this.#state === 'starting' && (this.#state = 'watching')),
      ({ message }: Error) => this.end(message),
    );
  }

  get hasEnded(): boolean {
    return this.#state === 'ended';
  }

  /** Call this before submitting a run with a new id. Listening for that run then needs no read of the store. */
  track(executionId: string): SubmittedRun | undefined {
    if (this.#state !== 'watching') return undefined;
    if (this.#submitted.size >= SUBMITTED_MAX) [this.#submittedEarlier, this.#submitted] = [this.#submitted, new Map()];
    const run: SubmittedRun = { isCreated: false, entry: undefined };
    this.#submitted.set(executionId, run);
    return run;
  }

  /**
   * Calls the listener once: when the run has finished, if it does not exist, or if the watch fails. Returns a promise
   * if the run has to be read first, which resolves after that read.
   */
  listen(executionId: string, listener: ResultListener): Promise<void> | undefined {
    this.#idleChecks = 0;
    this.#listeners.set(executionId, (this.#listeners.get(executionId) ?? new Set()).add(listener));
    const run = this.#find(executionId);
    if (run?.isCreated !== true) return this.#following.then(() => this.#read(executionId)).then(() => undefined);
    if (run.entry !== undefined) this.#finished(executionId, run.entry);
    return undefined;
  }

  unlisten(executionId: string, listener: ResultListener): void {
    const listeners = this.#listeners.get(executionId);
    if (listeners?.delete(listener) === true && listeners.size === 0) this.#listeners.delete(executionId);
  }

  /** Closes the watch, and reports a failure to all listeners. */
  end(error: string): void {
    if (this.hasEnded) return;
    this.#state = 'ended';
    clearInterval(this.#timer);
    this.#store.close();
    this.#submitted.clear();
    this.#submittedEarlier.clear();
    for (const executionId of this.#listeners.keys()) this.#notify(executionId, () => failure(error));
  }

  #find(executionId: string): SubmittedRun | undefined {
    return this.#submitted.get(executionId) ?? this.#submittedEarlier.get(executionId);
  }

  #changed(events: readonly WatchEvent[]): void {
    for (const { kind, entry } of events) {
      const executionId = lastPartOf(entry.key);
      const run = this.#find(executionId);
      const isKept = kind === 'put' && run !== undefined && !this.#listeners.has(executionId) && isShort(entry);
      if (isKept) run.entry = entry;
      else if (run !== undefined && !this.#submitted.delete(executionId)) this.#submittedEarlier.delete(executionId);
      if (kind === 'put') this.#finished(executionId, entry);
    }
  }

  #finished(executionId: string, entry: KeyValue): void {
    this.#notify(executionId, () => {
      const execution = executionIn(entry)?.value;
      return execution === undefined
        ? failure(`this node cannot decode the record of ${executionId}; use another member`)
        : replyFor(execution);
    });
  }

  /** Reads a run, and notifies its listeners unless it is still open. Resolves with true if it found their result. */
  async #read(executionId: string): Promise<boolean> {
    if (!this.#listeners.has(executionId)) return false;
    const reply = await this.scheduler.ask({ type: 'show', executionId });
    if (!reply.ok) this.#notify(executionId, () => reply);
    if (!reply.ok || reply.result.type !== 'shown') return false;
    const { execution } = reply.result;
    if (execution !== null && !isTerminal(execution.state)) return false;
    return this.#notify(executionId, () => replyFor(execution));
  }

  #notify(executionId: string, reply: () => ResultReply): boolean {
    const listeners = this.#listeners.get(executionId);
    if (listeners === undefined) return false;
    this.#listeners.delete(executionId);
    for (const listener of listeners) listener(reply);
    return true;
  }

  #check(): void {
    const outage = this.findOutage();
    if (outage !== undefined) return this.end(outage);
    if (this.#listeners.size === 0 && ++this.#idleChecks >= IDLE_CHECKS) return this.end('no result is awaited');
    if (this.#state !== 'watching') return;
    this.#store.waitForRevision(-Infinity).catch(({ message }: Error) => this.end(message));
    if (++this.#checks % CHECKS_PER_PROBE === 0) void this.#probe();
  }

  /** Reads the awaited runs in turn. The runtime drops messages when a mailbox is full, and restarts failed actors. */
  async #probe(): Promise<void> {
    const [oldest] = this.#listeners;
    if (oldest === undefined) return;
    const [executionId, listeners] = oldest;
    this.#listeners.delete(executionId);
    this.#listeners.set(executionId, listeners);
    if (await this.#read(executionId)) this.end("this node's watch of the store has missed a change; ask again");
  }
}

function isShort({ value }: KeyValue): boolean {
  return (typeof value === 'string' || value instanceof Uint8Array) && value.length <= KEPT_LENGTH;
}

function replyFor(execution: Execution | null): ResultReply {
  if (execution?.state !== 'SUCCEEDED' || execution.steps !== undefined) {
    return { ok: true, result: { type: 'shown', execution } };
  }
  const { result, resultTypes } = execution;
  return { ok: true, result: { type: 'succeeded', result, ...(resultTypes !== undefined && { resultTypes }) } };
}

function failure(error: string): RequestFailure {
  return { ok: false, error, mayHaveHappened: false };
}
