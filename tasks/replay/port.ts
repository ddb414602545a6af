import type { InboxMessage, LeftEffects, Past, Shortage } from '../../scheduler/durable/index.js';
import type { StoredValue } from '../../scheduler/model/index.js';
import type { StallTotal } from '../../service/executors/attempt-timer.js';
import type { RunLogger } from '../../service/executors/run-logger.js';
import type { AttemptOptions, CallOptions, DurableContext } from './context.js';
import type { Ended, JournalRecord, Retrying } from '../../service/journal/records.js';

/*
 * The interface between the replay engine and the scheduler. `tasks/durable/execute.ts` implements it for a worker.
 * An execution is one call of a durable function. A run has a new one whenever a worker replays its journal.
 */

/** The arguments of `run.call`. */
export interface ChildRequest {
  /** The step id, which can contain any printable character. */
  readonly step: string;
  readonly target: { readonly name: string };
  readonly input: unknown;
  readonly options: Pick<CallOptions, 'priority' | 'fairnessKey' | 'orderKey'>;
  /** See `Earlier.child`. */
  readonly retryOf?: string | undefined;
  readonly wasDurable?: true | undefined;
  /** See `DurablePort.isInSaga`. */
  readonly isInSaga: boolean;
}

/** A child run that an append can create. The port adds the fields that it needs for that. */
export interface PreparedChild {
  readonly runId: string;
  readonly taskId: string;
  /** How many characters of JSON the child adds to an append. */
  readonly length: number;
}

/** One atomic write. It has at least one record, and is within `DURABLE_LIMITS`. */
export interface Append<Child extends PreparedChild = PreparedChild> {
  readonly records: readonly JournalRecord[];
  /** The ids of the messages to remove from the inbox. */
  readonly consume: readonly string[];
  readonly children: readonly Child[];
  /** The children to cancel. Earlier appends created them. */
  readonly cancel: readonly { readonly step: string; readonly taskId: string }[];
}

/** What a run says about itself in its last read of the inbox. */
export interface LastRead {
  /** It is a child, and has steps with an `undo`. */
  readonly hasUndo?: true;
  readonly leftEffects?: LeftEffects;
}

/** Everything that one execution of a durable function needs from the scheduler. */
export interface DurablePort<Child extends PreparedChild = PreparedChild> extends Pick<
  DurableContext,
  'dueAt' | 'shard'
> {
  readonly runId: string;
  /** The prefix of the steps' idempotency keys. It must change when the run continues as new. */
  readonly idempotencyKey: string;
  /** Increases with each append. */
  readonly fencingToken: number;
  /** False only if no earlier execution of this journal can have started a step. */
  readonly isResumed: boolean;
  /** Whether the function's first turn may take the new branch of a patch. Default: unless `isResumed`. */
  readonly isNew?: boolean;
  /** Whether the run has continued as new, so that it may have had effects that its journal lacks. */
  readonly isContinued?: boolean;
  /** Whether the run's parent or workflow may run a compensation after it. */
  readonly isInSaga?: boolean | undefined;
  /** Whether the run has passed a point of no return before it continued as new. */
  readonly isFinal?: boolean | undefined;
  /** Whether the cluster is at version 14, which can neither store kept effects nor close an inbox. */
  readonly isClusterOld?: boolean;
  readonly records: readonly JournalRecord[];
  /** Aborted when the worker loses the run. A cancellation is a message instead. */
  readonly signal: AbortSignal;
  readonly log: RunLogger;
  /** The cluster time. */
  nowMs(): number;
  /** How far `nowMs` may be ahead of the members' clocks. */
  readonly leadMs?: number;
  /** Calls `listener` with each pending message now, and with each new message later. Repeats are ignored. */
  subscribe(listener: (message: InboxMessage) => void): void;
  /** Every message that was stored before this time has been passed to the listener. Later ones may still be on their way. */
  readonly inboxReadMs: number;
  /**
   * Advances `inboxReadMs` to the time of this call. One read is in flight at a time. A rejection ends the execution.
   * @param last If a message comes between this read and the run's end, the function is replayed instead.
   */
  readInbox(last?: LastRead): Promise<void>;
  /** Resolves when the write is durable. One append is in flight at a time. A rejection ends the execution. */
  append(append: Append<Child>): Promise<void>;
  /** Validates a child's input and builds its definition. A rejection fails the `run.call`. */
  prepareChild(request: ChildRequest): Promise<Child>;
  /** Logs a mistake in the function that does not stop the run. */
  warn(reason: string): void;
  progress(this: void, value: unknown): void;
  /** Throws TypeError unless the run can continue as new with this input. */
  requireInput?(input: StoredValue): void;
  /** Called when the record of a failed attempt of a step or compensation is durable. */
  stepFailed?(record: Retrying | Ended): void;
  /**
   * Set if a circuit breaker or a retry budget must allow each retry. The run is then suspended during every backoff,
   * and this is called after each attempt that says something about the health of a service.
   */
  readonly countAttempt?: ((outcome: 'succeeded' | 'failed') => void) | undefined;
  /** Set while the store lacks room. It can change with each append. */
  readonly shortage?: Shortage | undefined;
  /** Once this is aborted, no step starts, and the run is suspended as soon as its running steps have ended. */
  readonly closing?: AbortSignal | undefined;
}

export type Randomness = Pick<DurableContext, 'random' | 'uuid'>;

export interface ExecutionOptions {
  /** How long to wait for an aborted step to return. */
  readonly abortGraceMs: number;
  readonly stalledMs?: StallTotal | undefined;
  readonly stepDefaults?: AttemptOptions;
  /** Replaces the source of `run.random` and `run.uuid`. */
  readonly randomness?: Randomness | undefined;
  /** Called when `run.patched` returns false. */
  readonly tookOldBranch?: (() => void) | undefined;
  /** Wraps each attempt of a step or compensation. The test tools use it to watch the user's code. */
  readonly aroundStep?: ((attempt: () => unknown) => unknown) | undefined;
}

/** The port and the options of the attempt that is executing a function. They change when an execution is resumed. */
export interface Attachment {
  port: DurablePort;
  options: ExecutionOptions;
}

/** A suspended execution that a later attempt can continue without a replay. It can be used once. */
export interface Resumption {
  /** The length of the journal when the execution was suspended. */
  readonly recordCount: number;
  /** `port.records` must hold only the records after `recordCount`, which other workers may have written. */
  resume<Child extends PreparedChild>(port: DurablePort<Child>, options: ExecutionOptions): Promise<Outcome>;
}

/** The result of compensating. It is absent if there was nothing to compensate. */
export type Compensation = { readonly state: 'UNDONE' } | { readonly state: 'UNDO_FAILED'; readonly reason: string };

/** How one execution of a durable function ended. */
export type Outcome =
  /** `value` has not passed through the codec yet. */
  | { readonly type: 'returned'; readonly value: unknown }
  | { readonly type: 'continued'; readonly input: StoredValue; readonly past?: Past }
  /** The first line of `reason` is the message, and a stack trace may follow. `note` ends that line. The run must not be retried. */
  | {
      readonly type: 'failed' | 'cancelled';
      readonly reason: string;
      readonly note?: string;
      readonly undo?: Compensation;
    }
  /** Resume at `untilMs`, which is at most 366 days ahead, or when a message has a sequence above `seen`. */
  | {
      readonly type: 'suspended';
      readonly untilMs: number | undefined;
      readonly reason: string;
      readonly seen: number;
      /** The run may have to stop its children or compensate, so it must not wait behind other runs. */
      readonly isUrgent: boolean;
      readonly resumption?: Resumption;
    }
  /** This code cannot continue the journal. `reason` names the step. */
  | { readonly type: 'paused'; readonly reason: string; readonly seen: number }
  /** The port's signal was aborted, or an append failed. Another execution can continue the run. */
  | { readonly type: 'interrupted'; readonly error: unknown };
