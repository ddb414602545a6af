import { COORDINATOR_ACTOR, type KeyValue, type WatchEvent } from '../../protocols/coordinator/index.js';
import { ShortLivedMap } from '../../runtime/collections/short-lived-map.js';
import type { RunningNode } from '../../runtime/node/index.js';
import { clearTimeout, setTimeout, virtualTime } from '../../runtime/node/real-time.js';
import {
  isRememberedKey,
  isTerminal,
  runIdOfSubmission,
  type RunRecord,
  type TaskDefinition,
} from '../../scheduler/model/index.js';
import { KEYS, lastPartOf, opaqueRunIn } from '../../scheduler/store/index.js';
import { StoreReader } from '../backup/store-reader.js';
import { resultOf } from '../client/replies.js';
import { SchedulerClient } from '../client/scheduler-client.js';
import type { NodePart } from '../lifecycle/node-part.js';
import { inNodeContext } from '../process/async-context.js';
import type { ControlReply } from './control-protocol.js';
import { tunableCount } from '../../runtime/node/requests/tunable.js';

export interface ResultListener {
  /**
   * The last call. `run` is null if there is no such run. Its result may be opaque, and its input may be detached. If
   * `isShared`, other listeners get the same object.
   */
  ended(run: RunRecord | null, isShared: boolean): void;
  /** Called when the run cannot be read. Unless `isFinal`, the node tries again until the listener is removed. */
  failed(error: string, isFinal: boolean): void;
}

type Node = Pick<RunningNode, 'connect' | 'deadLetterCounts'>;

interface KnownRun {
  /** Set if the run was open after the watch had started. The watch then cannot miss its end. */
  wasOpen: boolean;
  /** The record of the finished run, if nobody has asked for it yet. */
  entry: KeyValue | undefined;
}

const READS_IN_FLIGHT = tunableCount(64);
const RETRY_MS = 500;
/** The watch is closed after this many changes in which nobody waited. A timer would keep an idle node awake. */
const IDLE_CHANGES = 10_000;
/** Known runs take between one and two times this much memory. A run that has been forgotten is read again. */
const KNOWN_BYTES = 8 * 1024 * 1024;
const BYTES_PER_RUN = 128;
const KEPT_LENGTH = 16 * 1024;
const STOPPED = 'the node has stopped';

/**
 * Notifies callers when runs finish, through whichever member. All callers share one watch of the store. A run is read
 * when somebody starts to wait for it, and after that only if the watch breaks.
 */
export class RunResults {
  readonly #listeners = new ShortLivedMap<string, Set<ResultListener>>();
  readonly #client: SchedulerClient;
  readonly #time = virtualTime();
  /** The awaited runs that are still to be read, in order. */
  readonly #unread = new Set<string>();
  /** A new iterator would have to skip the deleted entries every time. */
  #nextUnread: Iterator<string, undefined> | undefined;
  readonly #unreadable = new Set<string>();
  #reads = 0;
  #watch: StoreReader | undefined;
  #isWatching = false;
  #known = new Map<string, KnownRun>();
  #knownEarlier = new Map<string, KnownRun>();
  #knownBytes = 0;
  #idleChanges = 0;
  #droppedMessages = 0;
  #retryTimer: NodeJS.Timeout | undefined;

  constructor(private readonly node: Node) {
    this.#client = new SchedulerClient(node);
  }

  get isAwaited(): boolean {
    return this.#listeners.size > 0;
  }

  get isReading(): boolean {
    return this.#reads + this.#unread.size > 0;
  }

  /** Call this right after sending a submission. If it creates a run, waiting for that run needs no read. */
  track(
    { task, submissionId }: { readonly task: TaskDefinition; readonly submissionId: string },
    reply: Promise<ControlReply>,
  ): void {
    if (!this.#isWatching) return;
    const runId = runIdOfSubmission(task, submissionId);
    const run = this.#remember(runId, { wasOpen: false, entry: undefined });
    void reply.then((sent) => {
      run.wasOpen =
        sent.ok && sent.result.type === 'accepted' && sent.result.executionId === runId && !sent.result.isDuplicate;
    });
  }

  /** The listener may be called before this returns. */
  listen(runId: string, listener: ResultListener): void {
    if (this.#client.isClosed) return listener.failed(STOPPED, true);
    this.#idleChanges = 0;
    this.#listeners.set(runId, (this.#listeners.get(runId) ?? new Set()).add(listener));
    const run = this.#find(runId);
    if (run?.wasOpen !== true) this.#queueRead(runId);
    else if (run.entry !== undefined) this.#finished(runId, run.entry);
  }

  /** Returns false if the listener was not waiting. */
  unlisten(runId: string, listener: ResultListener): boolean {
    const listeners = this.#listeners.get(runId);
    if (listeners?.delete(listener) !== true) return false;
    if (listeners.size > 0) return true;
    this.#listeners.delete(runId);
    this.#unread.delete(runId);
    return true;
  }

  /** Replaces a watch that may have missed a change, and reads all awaited runs again. */
  restart(): void {
    this.#closeWatch();
    for (const runId of this.#listeners.keys()) this.#unread.add(runId);
    if (this.isAwaited) this.#retryLater();
  }

  close(): void {
    clearTimeout(this.#retryTimer);
    this.#closeWatch();
    this.#client.close();
    this.#unread.clear();
    for (const runId of this.#listeners.keys()) {
      this.#fail(runId, STOPPED, true);
      this.#listeners.delete(runId);
    }
  }

  /** Passes a run's record to its listeners. If the record is not the whole run, `show` provides the rest. */
  #finished(runId: string, entry: KeyValue): void {
    this.#forget(runId);
    const run = opaqueRunIn(entry)?.value;
    if (run === undefined || isRememberedKey(run)) this.#queueRead(runId);
    else this.#notify(runId, run);
  }

  #notify(runId: string, run: RunRecord | null, listeners = this.#listenersOf(runId)): void {
    for (const listener of listeners) if (this.unlisten(runId, listener)) listener.ended(run, listeners.length > 1);
  }

  #listenersOf(runId: string): readonly ResultListener[] {
    return [...(this.#listeners.get(runId) ?? [])];
  }

  #fail(runId: string, error: string, isFinal = false): void {
    for (const listener of this.#listenersOf(runId)) listener.failed(error, isFinal);
  }

  #queueRead(runId: string): void {
    this.#unread.add(runId);
    inNodeContext(this.#time, () => this.#proceed());
  }

  #proceed(): void {
    if (this.#watch === undefined && this.#retryTimer === undefined && this.isAwaited) this.#openWatch();
    while (this.#isWatching && this.#reads < READS_IN_FLIGHT && this.#unread.size > 0) {
      const runId = (this.#nextUnread ??= this.#unread.values()).next().value!;
      this.#unread.delete(runId);
      void this.#read(runId);
    }
    if (this.#unread.size === 0) this.#nextUnread = undefined;
  }

  async #read(executionId: string): Promise<void> {
    // The end of the run, or of the watch, removes this entry. So a late response cannot mark a finished run as open.
    const known = this.#remember(executionId, { wasOpen: false, entry: undefined });
    // For a caller that comes later, the response may be out of date. That caller has its own read.
    const listeners = this.#listenersOf(executionId);
    this.#reads++;
    const reply = await this.#client.ask({ type: 'show', executionId });
    this.#reads--;
    const run = resultOf(reply, 'shown')?.execution;
    if (run === undefined) this.#readFailed(executionId, reply.ok ? `cannot read ${executionId}` : reply.error);
    else if (run === null || isTerminal(run.state)) this.#notify(executionId, run, listeners);
    else known.wasOpen = true;
    this.#proceed();
  }

  #readFailed(runId: string, error: string): void {
    this.#fail(runId, error);
    if (!this.#listeners.has(runId)) return;
    this.#unreadable.add(runId);
    this.#retryLater();
  }

  #retryLater(): void {
    this.#retryTimer ??= setTimeout(() => {
      this.#retryTimer = undefined;
      for (const runId of this.#unreadable) if (this.#listeners.has(runId)) this.#unread.add(runId);
      this.#unreadable.clear();
      this.#proceed();
    }, RETRY_MS).unref();
  }

  #openWatch(): void {
    const watch = new StoreReader(
      this.node,
      (events) => this.#changed(events),
      KEYS.doneRuns,
      () => this.restart(),
    );
    this.#watch = watch;
    this.#droppedMessages = this.#countDropped();
    watch.follow().then(
      () => {
        this.#isWatching ||= this.#watch === watch;
        this.#proceed();
      },
      ({ message }: Error) => {
        if (this.#watch !== watch) return;
        for (const runId of this.#listeners.keys()) this.#fail(runId, message);
        this.restart();
      },
    );
  }

  #closeWatch(): void {
    this.#watch?.close();
    this.#watch = undefined;
    this.#isWatching = false;
    this.#known.clear();
    this.#knownEarlier.clear();
    this.#knownBytes = 0;
  }

  #changed(events: readonly WatchEvent[]): void {
    for (const { kind, entry } of events) {
      const runId = lastPartOf(entry.key);
      if (kind === 'put' && this.#listeners.has(runId)) this.#finished(runId, entry);
      else this.#keepOrForget(runId, entry);
    }
    // A full mailbox drops messages. The messages in it arrive later, so this check always follows a loss.
    if (this.#countDropped() !== this.#droppedMessages) this.restart();
    else if (!this.isAwaited && (this.#idleChanges += events.length) >= IDLE_CHANGES) this.#closeWatch();
  }

  #countDropped(): number {
    return this.node.deadLetterCounts.get('mailbox-full') ?? 0;
  }

  /** A short run can finish before its caller asks for the result. */
  #keepOrForget(runId: string, entry: KeyValue): void {
    const run = this.#find(runId);
    if (run === undefined) return;
    this.#forget(runId);
    if (typeof entry.value !== 'string' || entry.value.length > KEPT_LENGTH) return;
    run.entry = entry;
    this.#remember(runId, run, 2 * entry.value.length);
  }

  #find(runId: string): KnownRun | undefined {
    return this.#known.get(runId) ?? this.#knownEarlier.get(runId);
  }

  #remember(runId: string, run: KnownRun, recordBytes = 0): KnownRun {
    if (this.#knownBytes >= KNOWN_BYTES)
      [this.#knownEarlier, this.#known, this.#knownBytes] = [this.#known, new Map(), 0];
    this.#knownBytes += BYTES_PER_RUN + runId.length + recordBytes;
    this.#known.set(runId, run);
    return run;
  }

  #forget(runId: string): void {
    this.#known.delete(runId);
    this.#knownEarlier.delete(runId);
  }
}

const ofNode = new WeakMap<Node, RunResults>();

/** The results of a node, which its embedded and remote callers share. */
export function resultsOf(node: Node): RunResults {
  if (!ofNode.has(node)) ofNode.set(node, new RunResults(node));
  return ofNode.get(node)!;
}

export function resultsPart(): NodePart {
  let results: RunResults | undefined;
  return {
    started: (node) => void (results = resultsOf(node)),
    noticed(event) {
      // A restarted coordinator has forgotten its watches.
      if (event.type === 'actor-failed' && event.actor.endsWith(COORDINATOR_ACTOR)) results?.restart();
    },
    close: async () => results?.close(),
  };
}
