import type { Address, AnyAddress, NodeId, UntypedAddress } from './address.js';
import type { Message, Plain, PlainInput, PlainOf } from '../schema/data.js';
import type { Lsn } from './envelope.js';
import type { Observation } from './observation.js';
import type { Calendar, Random } from '../ports.js';
import type { MessageSet } from '../schema/schema.js';
import type { PreparedState } from '../storage/prepared-state.js';

/** Options for `Context.send`, `reply` and `answer`. */
export interface SendOptions {
  /**
   * Send the message without waiting for the writes that it depends on to become durable. The receiver may then see
   * state that a crash later loses, so document why each use is safe.
   */
  readonly beforeDurable?: true;
}

/** Options for `Context.ask`. */
export interface AskOptions<Tag = Plain> {
  /**
   * How long to wait for the reply before `signals.askTimedOut` is called, in milliseconds. Must be 0 or more, and may
   * be fractional. The receiver may still handle the message after a timeout.
   */
  readonly timeoutMs: number;
  /**
   * Plain data that is handed back with the reply (`Context.answerTag`) or the timeout (`Question.tag`). Default null.
   */
  readonly tag?: PlainInput<Tag>;
}

/**
 * The API that a handler uses to interact with the outside world. One call of a handler is a turn.
 *
 * Effects (sends, timers, writes, spawns, stops, observations and external work) are buffered and applied together when
 * the handler returns. If the handler throws, all of its effects are discarded. Do not keep the context after the
 * handler has returned.
 */
export interface Context<M extends Message = Message> {
  /** The address of this actor, `node/path`. */
  readonly self: Address<M>;
  /** The id of the node that this actor runs on. */
  readonly node: NodeId;
  /** The node's incarnation: 1 on its first start, and incremented on every restart. It is stored on disk. */
  readonly incarnation: number;
  /** The sender of the current message. For timers and signals, it is this actor's own address. */
  readonly sender: AnyAddress;
  /** If the current message is a reply to an `ask`, the id that `ask` returned. Otherwise 0. */
  readonly answers: number;
  /**
   * If the current message is a reply to an `ask`, the `tag` of that `ask`. Null if the message is not a reply or the
   * `ask` had no tag. Use the tag instead of keeping a table of pending requests.
   */
  readonly answerTag: Plain;

  /**
   * Returns the node's monotonic time in milliseconds. Values from before and after a restart of the node are not
   * comparable.
   */
  nowMs(): number;
  /** Returns the wall-clock time in milliseconds since the epoch. It can jump, so do not rely on it for safety. */
  wallMs(): number;
  /**
   * Returns this actor's random stream with the given name. Each name has an independent stream, which is reproducible
   * in simulation.
   */
  random(purpose: string): Random;
  /** Returns an id that is unique across all nodes and across their restarts. */
  uniqueId(): string;
  /** Evaluates cron expressions in time zones, with the same results in simulation and production. */
  readonly calendar: Calendar;

  /**
   * Sends a message when the handler returns. There is no acknowledgement and no retry.
   *
   * Within a node, messages from one sender arrive in order. Between nodes, messages may be lost, duplicated or
   * reordered, and a message larger than `maxFrameBytes` is dropped. The message is copied. It must be plain data with
   * a `type`, or the handler fails.
   */
  send<T extends Message>(to: Address<T>, message: NoInfer<T>, options?: SendOptions): void;
  /** Sends any message to an untyped address. */
  send<T extends Message>(to: UntypedAddress, message: T, options?: SendOptions): void;
  /**
   * Replies to the current message. If that message was sent with `ask`, the reply completes the ask. Otherwise the
   * reply is an ordinary message to the sender. Calling `reply` in `start` or in a signal handler fails that handler,
   * because there is no current message.
   */
  reply<T extends Message>(message: T, options?: SendOptions): void;
  /**
   * Returns a handle for replying to the current message later. To reply, pass the handle to `answer`.
   *
   * The handle is plain data: you can keep it in the state, store it, or forward it to another actor. It stays valid
   * after this node restarts. A reply to an `ask` becomes a dead letter if the ask has timed out or the asking node has
   * restarted. The handler fails if there is no current message.
   */
  replyTo(): ReplyTo;
  /**
   * Replies to a message that was received earlier, using the handle from `replyTo`. Only the first reply to an `ask`
   * is delivered.
   */
  answer<T extends Message>(replyTo: ReplyTo, message: T, options?: SendOptions): void;
  /**
   * Sends a message that expects a reply, and returns the id of the ask.
   *
   * The reply arrives as an ordinary message, with `context.answers` set to that id. If no reply arrives within
   * `timeoutMs`, `signals.askTimedOut` is called, although the receiver may have handled the message. A late reply
   * becomes a dead letter.
   */
  ask<T extends Message, Tag = Plain>(to: Address<T>, question: NoInfer<T>, options: AskOptions<Tag>): number;
  /** Like the typed `ask`, but accepts an untyped address and any message. */
  ask<T extends Message, Tag = Plain>(to: UntypedAddress, question: T, options: AskOptions<Tag>): number;

  /**
   * Sends `message` to this actor once, no earlier than `delayMs` milliseconds after the handler returns. The delay may
   * be fractional. It must be finite and not negative, or the handler fails.
   *
   * An existing timer with the same name is replaced, even if that timer has fired and its message is still queued. To
   * repeat a timer, set it again in its handler. Timers do not survive a restart of the actor or its node, so set them
   * in `start`.
   */
  setTimer(name: string, delayMs: number, message: M): void;
  /** Cancels a timer, even if it has fired and its message is still queued. Does nothing if there is no such timer. */
  cancelTimer(name: string): void;
  /**
   * Returns whether the named timer is set and its message has not been handled yet. The result already reflects the
   * current handler's `setTimer` and `cancelTimer` calls.
   */
  hasTimer(name: string): boolean;

  /**
   * Starts a child actor when the handler returns, and returns the child's address, `self/name`.
   *
   * The name must have 1 to 128 letters, digits, `.`, `_` or `-`, and must not belong to a live child, or the handler
   * fails. The child recovers any data stored earlier under the same name.
   */
  spawn<C extends Message, P>(name: string, definition: Spawnable<C, P>, params: NoInfer<P>): Address<C>;
  /** Stops a child or this actor, after all other effects of the current handler have been applied. */
  stop(actor: AnyAddress): void;
  /**
   * Watches an actor on the same node. `signals.terminated` is called when the watched actor terminates, or immediately
   * if that actor does not exist.
   */
  watch(actor: AnyAddress): void;
  /** Stops watching an actor. */
  unwatch(actor: AnyAddress): void;

  /** Sets the current message aside until `unstashAll` is called. */
  stash(): void;
  /** Puts all stashed messages back at the front of the mailbox, in their original order. */
  unstashAll(): void;

  /**
   * Stores the whole state, which may contain plain data, Maps and Sets. After a restart, an actor without `recover`
   * resumes from the last saved state. Throws TypeError if a part would not come back as it is: a Date, a class
   * instance, or an object that is in the state twice and is not frozen.
   */
  save(state: unknown): void;
  /** This actor's durable storage. All writes of one handler call form one atomic record. */
  readonly storage: ActorStorage;

  /**
   * Emits an observation: a record of something that this actor did. It must be plain data with a `type`.
   *
   * In simulation, the scenario's properties (its correctness checks) read the observations. In production,
   * observations feed the journal, logs and metrics. An actor's observations are emitted in order, once the writes that
   * they depend on are durable.
   */
  observe<O extends { readonly type: string }>(observation: Observation | (O & PlainOf<O>)): void;

  /**
   * True if a debugger or another tool is tracing this node. If it is false, no tool reads the records passed to
   * `narrate`, so you can skip building them.
   */
  readonly isNarrated: boolean;
  /**
   * Emits a trace record for debugging tools. Unlike an observation, the record is emitted without waiting for writes
   * to become durable, so it may describe state that a crash later loses. It does not affect the simulated run or the
   * run's fingerprint.
   */
  narrate(narration: Observation): void;
  /**
   * Registers `narrator` for the rest of the current handler. The runtime calls it just before each send, observation
   * and write. Does nothing unless `isNarrated` is true.
   */
  narrateBy(narrator: Narrator): void;

  /**
   * Marks a place where the simulator can force rare but legal behaviour, such as a batch of one, a late retry or an
   * early resignation. Returns true if an injected fault triggers this point. It is always false in production. The
   * actor must be correct for both results.
   */
  faultPoint(name: string): boolean;

  /**
   * Starts an external operation, such as a command or an HTTP request, once the current handler's writes are durable.
   * Returns the operation's id. `signals.workDone` receives the result and the `tag`.
   *
   * `kind` selects the implementation: `NodeOptions.work` in production, or the scenario's `simulateWork` in
   * simulation. If the actor restarts, it never receives the result, although the operation may have taken effect.
   */
  startWork<T, Tag>(kind: string, input: PlainInput<T>, tag?: PlainInput<Tag>): number;
  /**
   * Cancels an operation started with `startWork`, on a best-effort basis. `workDone` is not called for it. The
   * operation may already have taken effect.
   */
  cancelWork(workId: number): void;
  /**
   * Asks an operation started with `startWork` to stop early. Unlike with `cancelWork`, `workDone` is still called once
   * the operation has stopped. The operation may ignore the request, and always does in simulation.
   */
  abortWork(workId: number): void;
}

/** Callbacks that trace a handler's sends, observations and writes as they happen. See `Context.narrateBy`. */
export interface Narrator {
  /** Called for each `send`. */
  sends(to: AnyAddress, message: Message): void;
  /** Called for each `observe`. */
  observes(observation: Observation): void;
  /** Called for each write, with the sequence number of the log record that will contain the write. */
  writes(lsn: Lsn): void;
}

/** The part of an actor definition that `spawn` needs for type checking. */
export interface Spawnable<C extends Message, P> {
  readonly messages: MessageSet<C>;
  init(params: P): unknown;
}

/**
 * A handle for a deferred reply, returned by `Context.replyTo`. It is plain data and can be kept in the state. Treat
 * its fields as opaque.
 */
export type ReplyTo = {
  /** The address to reply to. */
  readonly to: AnyAddress;
  /**
   * The incarnation number of the destination node. The number changes at every restart, and the node rejects a reply
   * with a different number. 0 disables this check.
   */
  readonly toIncarnation: number;
  /** The id of the ask, or 0 if the message was not sent with `ask`. */
  readonly questionId: number;
};

/**
 * An actor's durable storage: small named values (cells), a log and a snapshot. All writes of one handler call become
 * durable atomically. A handler that writes more than 16 MiB, or a snapshot over 2 GiB, fails with `RecordTooLarge` and
 * writes nothing. A write throws TypeError if a part of the value would lose its contents, as a Map or a Date does.
 */
export interface ActorStorage {
  /** Stores a small value under the name `cell`, replacing any previous value. */
  put<T>(cell: string, value: PlainInput<T>): void;
  /** Deletes the value stored under the name `cell`. Does nothing if there is none. */
  delete(cell: string): void;
  /** Appends an entry to this actor's log and returns its index. Indexes are consecutive and start at 1. */
  append<T>(entry: PlainInput<T>): number;
  /** Removes the entries with `index >= fromIndex`. */
  truncate(fromIndex: number): void;
  /**
   * Removes the entries with `index <= uptoIndex`. If `uptoIndex` is past the end, the log becomes empty and the next
   * entry gets the index `uptoIndex + 1`.
   */
  compact(uptoIndex: number): void;
  /** Replaces the actor's snapshot, atomically with the current handler's other writes. */
  snapshot<T>(value: PlainInput<T>): void;
  /**
   * Starts writing a large snapshot (several megabytes or more) in the background. Once `preparedSnapshot` returns
   * `ready`, pass the same object to `snapshot` to commit it without writing it again.
   *
   * The snapshot holds the value as it is now. An actor has at most one prepared snapshot. The prepared
   * snapshot is discarded if the actor prepares or stores another one, or if the node crashes.
   */
  prepareSnapshot<T>(value: PlainInput<T>): void;
  /**
   * Returns the progress of `prepareSnapshot` for this value. `absent` means that the value was never prepared, its
   * write failed (the disk may be full), or another snapshot replaced it.
   */
  preparedSnapshot<T>(value: PlainInput<T>): PreparedState;
  /** Returns the index of the last log entry, or 0 if none was ever appended. */
  lastIndex(): number;
  /**
   * Returns the log sequence number (LSN) for the current handler's writes. The writes are durable once
   * `signals.durable` reports this LSN or a higher one.
   */
  pendingLsn(): Lsn;
  /** Returns the highest durable log sequence number. All writes up to that number are on disk. */
  durableLsn(): Lsn;
}
