import { t, type Infer } from '../../../runtime/schema/schema.js';
import { taskDefinitionType } from '../task.js';

/*
 * The calls that the executor of a durable run makes to its worker, and the worker's replies. An embedded executor and
 * a remote worker use the same ones. Each call gets one reply, and is safe to repeat. The scheduler does not interpret
 * the journal's records.
 */

/** What a run leaves behind when it ends. */
export const leftEffectsType = t.object({
  /** Some of its steps that have no `undo` and may have had their effect, such as `step "ship"`. */
  labels: t.array(t.string),
  /** Its effects must stay: it has failed on a suspicion, or passed a point of no return. No parent may compensate. */
  areKept: t.optional(t.bool),
  /** It has failed, and left steps with an `undo` that it cannot reach: in a child, or before `continueAsNew`. */
  hasUndo: t.optional(t.bool),
  /** It has compensated a step that is not harmless, or one of its children has. */
  hasReversed: t.optional(t.bool),
  /** It has never started. */
  wasQueued: t.optional(t.bool),
  /** A forced cancellation has ended it, so its effects are unknown, and may be partly compensated. */
  wasForced: t.optional(t.bool),
});
export type LeftEffects = Infer<typeof leftEffectsType>;

/** What the journals that `continueAsNew` has deleted contained. */
export const pastType = t.object({
  /** A signal, or a child, which may have read one. */
  hasSignals: t.bool,
  /** A step with an `undo` that was not compensated. */
  hasUndo: t.bool,
  /** A point of no return. */
  isFinal: t.optional(t.bool),
  /** A step that was compensated. */
  hasReversed: t.optional(t.bool),
  /** A random value or the result of a harmless step, which the new input may carry as a key. */
  hasValues: t.optional(t.bool),
});
export type Past = Infer<typeof pastType>;

const messageBodies = {
  signal: { name: t.string, value: t.plain, types: t.optional(t.plain) },
  /**
   * `executionId` identifies the child. If it succeeded, the first line of `error` is 'REVERSED' for `hasReversed`,
   * 'COMPENSATED' if it may have reversed a step, 'NO_EFFECT' if it has no `LeftEffects`, or ''.
   * ' FINAL' follows for `areKept`. The other lines are their labels.
   */
  'child-ended': {
    executionId: t.string,
    step: t.string,
    state: t.oneOf('SUCCEEDED', 'FAILED', 'CANCELLED'),
    /**
     * The result of a child that has succeeded. Otherwise 'UNDO_FAILED' if its compensation has failed, 'CUT_OFF' if its
     * request may still arrive, its `LeftEffects` if they are known, or null. A worker of 0.5.0 would reject new fields.
     */
    value: t.plain,
    types: t.optional(t.plain),
    error: t.string,
    /** The child has failed, but an attempt may have had its effect. Or it has succeeded, and has steps with an `undo`. */
    mayHaveHappened: t.optional(t.bool),
  },
  /** Cancellation was requested. This message cannot be consumed, so every later attempt sees it too. */
  cancel: { reason: t.string },
};

/** A message as it is stored. `atMs` is the cluster time at which it was sent. */
export const storedMessageType = t.object({ atMs: t.int, body: t.variants(messageBodies) });
export type StoredMessage = Infer<typeof storedMessageType>;

/** A message in a run's inbox. A later message has a higher `sequence`, unless both were stored together. */
export const inboxMessageType = t.object({
  id: t.string,
  sequence: t.int,
  atMs: t.int,
  body: t.variants(messageBodies),
});
export type InboxMessage = Infer<typeof inboxMessageType>;

/** The position of a page in a journal. Pass it on unchanged. */
export const journalCursorType = t.object({ from: t.int, size: t.int });
export type JournalCursor = Infer<typeof journalCursorType>;

/** Within an attempt, `callId` increases with each call. */
const callFields = { executionId: t.string, fencingToken: t.int, callId: t.int };

/** The worker obeys the `shortage` in the reply. */
const canYield = t.optional(t.bool);

/** What a run must hold back because the store lacks room. It applies until the reply to the next append. */
const shortageType = t.object({
  /** Start no step or child, and suspend the run once its running steps are recorded. */
  mustYield: t.bool,
  /** While the run has an open child, create no child with more characters of JSON than this. */
  childLength: t.int,
  /** The run can never fit. Record a step with a large result as a failure, and keep the result for its compensation. */
  omitsResults: t.optional(t.bool),
});
export type Shortage = Infer<typeof shortageType>;
const shortage = t.optional(shortageType);

/** An attempt may have one call of each kind in flight. */
export const journalCallType = t.variants({
  /** Reads a page of the journal, by default the first. Reply: `records`. */
  read: {
    ...callFields,
    canYield,
    cursor: t.optional(journalCursorType),
    /** Reads the journal of the run whose compensation this run resumes. */
    ofRetriedRun: t.optional(t.bool),
  },
  /**
   * Reads the messages with a sequence above `after`. With `wait`, waits until there is one. Reply: `messages`.
   * A success counts only if no message has come after the last read without `wait`. Otherwise the run starts again.
   * With `isLast`, that applies to any end of the run.
   * `hasUndo` says that the run has steps with an `undo`, which its parent learns if it succeeds. It learns
   * `leftEffects` in any case, which are also stored with the run.
   */
  inbox: {
    ...callFields,
    after: t.int,
    wait: t.bool,
    isLast: t.optional(t.bool),
    hasUndo: t.optional(t.bool),
    leftEffects: t.optional(leftEffectsType),
  },
  /** Adds at least one record to a journal that has `at` records. All changes are one transaction. Reply: `appended`. */
  append: {
    ...callFields,
    canYield,
    at: t.int,
    records: t.array(t.plain),
    /** The ids of the messages to remove from the inbox. */
    consume: t.optional(t.array(t.string)),
    /** The runs to create. `step` must be unique within the journal. See `childRunId`, and `RunRecord` for the options. */
    children: t.optional(
      t.array(
        t.object({
          step: t.string,
          task: taskDefinitionType,
          retryOf: t.optional(t.string),
          isInSaga: t.optional(t.bool),
        }),
      ),
    ),
    /** The run is certain not to succeed, so it rejects signals from now on. */
    closesInbox: t.optional(t.bool),
    /** The children to cancel. Each still sends its `child-ended` message. */
    cancel: t.optional(t.array(t.object({ step: t.string, taskId: t.string }))),
  },
});
export type JournalCall = Infer<typeof journalCallType>;
export type JournalCallOf<Kind> = Extract<JournalCall, { readonly kind: Kind }>;

export const journalReplyType = t.variants({
  /** `next` is absent on the last page. */
  records: { ...callFields, records: t.array(t.plain), next: t.optional(journalCursorType), shortage },
  messages: { ...callFields, messages: t.array(inboxMessageType), hasMore: t.bool },
  /** `stepToken` is the fencing token of the steps that start after this append. A remote worker gets it from version 15 on. */
  appended: { ...callFields, shortage, stepToken: t.optional(t.int) },
  /** `lost`: the attempt no longer owns the run, and must stop. `invalid`: the call had no effect. */
  refused: { ...callFields, code: t.oneOf('lost', 'invalid'), message: t.string },
});
export type JournalReply = Infer<typeof journalReplyType>;

/** The part of an executor's input that only an attempt of a durable run has. */
export const durableWorkType = t.object({
  /** Unique to this run and its journal. It changes when the run continues as new. */
  scope: t.string,
  /** True if the journal is known to be empty. The inbox may still have messages. */
  isFirstStart: t.bool,
  /** The cluster time at which the attempt started. */
  startedMs: t.int,
  /** The run's order key, which its children cannot have. */
  orderKey: t.optional(t.string),
  /** Set if the run resumes a failed compensation: the id of the run that executed the steps. */
  compensates: t.optional(t.string),
});
export type DurableWork = Infer<typeof durableWorkType>;

/** For a circuit breaker and a retry budget: how the attempt's last step ended. */
const lastStep = t.optional(t.oneOf('succeeded', 'failed'));

/**
 * How an attempt of a durable function ended, if the function did not return. It goes with a result that is not `ok`.
 * The result's `error` is the reason for the wait or the failure. `seen` is the highest sequence of the messages that
 * the function has been given, or 0. A message with a higher sequence ends the wait.
 */
export const durableEndType = t.variants({
  /** Waits until `untilMs` in cluster time. Without it, waits only for a message. An urgent run resumes first. */
  suspended: { seen: t.int, untilMs: t.optional(t.number), isUrgent: t.optional(t.bool), lastStep },
  /** The code does not match the journal. */
  paused: { seen: t.int },
  /** Restarts the run with an empty journal. The run keeps its id and its inbox. `past` describes the old journal. */
  continued: { input: t.plain, inputTypes: t.optional(t.plain), past: t.optional(pastType), lastStep },
  /** Ends the run without a retry. `undo` is set if compensations have run. */
  failed: { undo: t.optional(t.oneOf('UNDONE', 'UNDO_FAILED')), lastStep },
  cancelled: { undo: t.optional(t.oneOf('UNDONE', 'UNDO_FAILED')) },
});
export type DurableEnd = Infer<typeof durableEndType>;

/** The id of a long signal starts with this, so that the store can count such signals. */
export const LONG_SIGNAL = 'long';
/** This comes next in the id of a signal that came with a submission, and that no other run can get. */
export const REQUIRED_SIGNAL = 'required';
/** This comes next instead if the signal starts another run, unless a wait takes it. */
export const REPEATABLE_SIGNAL = 'repeatable';
/** This comes next instead if a run has failed because it had not read the signal, so that its retry need not. */
const WAIVED_SIGNAL = 'waived';

function hasMark(messageId: string, mark: string): boolean {
  return ['', LONG_SIGNAL].some((start) => messageId.startsWith(start + mark));
}

/** Whether a run that returns must have read the signal. Otherwise it starts the next run, or has failed an earlier one. */
export function mustBeRead(messageId: string): boolean {
  return !isRepeatableSignal(messageId) && !hasMark(messageId, WAIVED_SIGNAL);
}

function isRepeatableSignal(messageId: string): boolean {
  return hasMark(messageId, REPEATABLE_SIGNAL);
}

/** Whether the signal came without a submission, and has not failed an earlier run. */
export function isPlainSignal(messageId: string): boolean {
  return mustBeRead(messageId) && !hasMark(messageId, REQUIRED_SIGNAL);
}

/** The same signal, which its run need not read. */
export function notRequired(message: InboxMessage): InboxMessage {
  const { id } = message;
  if (hasMark(id, REQUIRED_SIGNAL)) return { ...message, id: id.replace(REQUIRED_SIGNAL, WAIVED_SIGNAL) };
  const start = id.startsWith(LONG_SIGNAL) ? LONG_SIGNAL : '';
  return isPlainSignal(id) ? { ...message, id: start + WAIVED_SIGNAL + id.slice(start.length) } : message;
}

/**
 * The names of the signals that are lost when their run ends. A repeatable one starts the next run instead, unless it
 * came before the run's cancellation.
 */
export function droppedSignals(messages: Iterable<InboxMessage>, cancelSequence: number): string[] {
  const names = new Set<string>();
  for (const { id, sequence, body } of messages)
    if (body.kind === 'signal' && (!isRepeatableSignal(id) || sequence < cancelSequence)) names.add(body.name);
  return [...names];
}
