import type { Address, AnyAddress, NodeId } from './address.js';
import type { Context } from './context.js';
import type { Message, Plain, PlainOf } from '../schema/data.js';
import type { WorkResult } from '../ports.js';
import type { MessageOf, MessageSet } from '../schema/schema.js';
import { validateDefinition } from './validate-actors.js';

/** The data that an actor had stored before a restart. It is passed to `recover`. */
export interface Durable {
  /** The values written with `storage.put`, by name. */
  readonly cells: ReadonlyMap<string, Plain>;
  /**
   * The actor's log. `entries[i]` has the index `firstIndex + i`. Indexes start at 1, and truncation and compaction do
   * not renumber entries.
   */
  readonly log: { readonly firstIndex: number; readonly entries: readonly Plain[] };
  /**
   * The last committed snapshot, if any. With the node option `isolation: 'share'`, byte arrays of 1 MiB or more in its
   * fields are shared with the storage.
   */
  readonly snapshot: Plain | undefined;
}

/** Why an actor terminated: it was stopped, it failed, or it exceeded its restart limit (`gave-up`). */
export type StopReason = 'stopped' | 'failed' | 'gave-up';

/** Handlers for signals, which are notifications from the runtime rather than messages from other actors. */
export interface Signals<State, M extends Message> {
  /** Called when a watched actor has terminated. See `Context.watch`. */
  terminated?(context: Context<M>, state: State, ended: AnyAddress, reason: StopReason): void;
  /** Called when an `ask` got no reply in time. The receiver may or may not have handled the message. */
  askTimedOut?(context: Context<M>, state: State, question: Question): void;
  /**
   * Called when an external operation has finished (see `Context.startWork`). `work` contains the operation's id and
   * its `tag`.
   *
   * `result` is `{ ok: true, value }` or `{ ok: false, error, mayHaveHappened }`. A failed operation may still have
   * taken effect unless `mayHaveHappened` is false. Called at most once, and never after `cancelWork` or a restart of
   * the actor.
   */
  workDone?(
    context: Context<M>,
    state: State,
    work: { readonly workId: number; readonly tag: Plain },
    result: WorkResult,
  ): void;
  /** Called when this actor's writes up to the log sequence number `lsn` have become durable. */
  durable?(context: Context<M>, state: State, lsn: number): void;
  /**
   * The last handler that runs before a requested stop. Its writes and messages still take effect. Not called when the
   * actor fails.
   */
  stopping?(context: Context<M>, state: State): void;
}

/** Describes an `ask` that timed out. */
export interface Question {
  /** The id that `ask` returned. */
  readonly questionId: number;
  /** The address that the message was sent to. */
  readonly to: AnyAddress;
  /** The `tag` option of the `ask`. */
  readonly tag: Plain;
}

/** Message handlers, by message type. A message without a handler becomes a dead letter with the reason `unhandled`. */
export type Handlers<State, M extends Message> = {
  readonly [K in M['type']]?: (context: Context<M>, state: State, message: Extract<M, { type: K }>) => void;
};

/**
 * What happens when a message arrives at a full mailbox: drop the new message, drop the oldest message, or fail the
 * actor.
 */
export type OverflowPolicy = 'drop-newest' | 'drop-oldest' | 'fail';

/** The size and overflow policy of an actor's mailbox. */
export interface MailboxOptions {
  /**
   * The maximum number of queued messages. The same limit applies to messages set aside with `context.stash`. Default
   * 10,000.
   */
  readonly capacity: number;
  /** Default `drop-newest`. A dropped message becomes a dead letter with the reason `mailbox-full`. */
  readonly overflow: OverflowPolicy;
}

/**
 * How a failed actor is handled. An actor that needs more than `maxRestarts` restarts within `withinMs` is stopped for
 * good.
 */
export interface Supervision {
  /**
   * `restart` restarts the failed actor, and `one-for-all` also restarts its siblings. `stop` stops the failed actor.
   * `escalate` makes the parent fail too, or halts the node if the failed actor has no parent.
   */
  readonly strategy: 'restart' | 'one-for-all' | 'stop' | 'escalate';
  /** The most restarts allowed within `withinMs`. Default 5. */
  readonly maxRestarts: number;
  /** The window for `maxRestarts`, in milliseconds. Default 10,000. */
  readonly withinMs: number;
}

/** For an actor that must not lose its state unless its node restarts too. */
export const ESCALATE: Supervision = Object.freeze({ strategy: 'escalate', maxRestarts: 0, withinMs: 0 });

/**
 * Defines an actor's messages, state and handlers. The runtime holds the state, and handlers may mutate it in place. A
 * handler runs synchronously to completion, and must do all its I/O through the context.
 */
export interface ActorDefinition<State, M extends Message, Params> {
  /**
   * The messages that the actor accepts, created with `messages` or `combineMessages`. Messages from the network are
   * validated against this set.
   */
  readonly messages: MessageSet<M>;
  /** Returns the initial state. */
  init(params: Params): State;
  /**
   * Rebuilds the state from stored data after a restart of the node or the actor. Without `recover`, the actor resumes
   * from the last `context.save`, or else from `init`.
   */
  recover?(durable: Durable, params: Params): State;
  /** The version of the shape of the state that `context.save` stores, an integer. Default 1. */
  readonly version?: number;
  /**
   * Converts a state that was saved at the earlier version `from`. It runs at every start until the actor saves again.
   * An actor with `recover` does not use it.
   */
  // oxlint-disable-next-line typescript/no-explicit-any -- the function declares the old shape
  migrate?(old: any, from: number): NoInfer<State>;
  /** The first handler that runs after every start and restart. Set timers and send initial messages here. */
  start?(context: Context<M>, state: State, params: Params): void;
  /** The message handlers, by message type. */
  readonly on: Handlers<State, M>;
  /**
   * Handlers for notifications from the runtime, such as the timeout of an `ask` or the result of an external
   * operation.
   */
  readonly signals?: Signals<State, M>;
  /** Mailbox settings. Default: 10,000 messages and `drop-newest`. */
  readonly mailbox?: MailboxOptions;
  /** How this actor supervises its children. */
  readonly supervises?: Supervision;
}

/** An actor definition with any state, messages and parameters. */
// oxlint-disable-next-line typescript/no-explicit-any -- state, messages and params are private to the definition
export type AnyActorDefinition = ActorDefinition<any, any, any>;

/** An actor definition that can also build typed addresses: `counter.at('n1', 'counter')`. */
export interface Actor<State, M extends Message, Params> extends ActorDefinition<State, M, Params> {
  /** Returns the typed address of an actor with this definition. It does not check that the actor exists. */
  at(node: string, actorPath: string): Address<M>;
}

/**
 * Defines an actor.
 *
 * The state and message types are inferred from `messageSet` and from the return value of `init`. Only the parameter of
 * `init` needs a type annotation. That parameter must be plain data, and its type may be an interface.
 *
 * @throws TypeError for an unknown field or signal, or a handler of a message that `messageSet` lacks.
 */
export function actor<
  S extends MessageSet,
  State,
  Params extends Plain | { [K in keyof Params]: PlainOf<Params[K]> } = null,
>(
  messageSet: S,
  behaviour: Omit<ActorDefinition<State, MessageOf<S>, Params>, 'messages' | 'init'> & {
    // A property, not a method, because TypeScript checks method parameters bivariantly.
    readonly init: (params: Params) => State;
  },
): Actor<State, MessageOf<S>, Params> {
  const problem = validateDefinition(messageSet, behaviour);
  if (problem !== undefined) throw new TypeError(`actor(${messageSet.name}): ${problem}`);
  return {
    ...behaviour,
    messages: messageSet as unknown as MessageSet<MessageOf<S>>,
    at: (node, actorPath) => `${node}/${actorPath}`,
  };
}

/** Describes a root actor: a top-level actor that the node itself starts. */
export interface ActorSpec {
  /** The actor's path, unique on its node. `counter` on node `n1` has the address `n1/counter`. */
  readonly name: string;
  /** The definition returned by `actor`. */
  readonly definition: AnyActorDefinition;
  /**
   * The argument of `init`. It must be plain data, and its type may be an interface. Each start of the actor gets a
   * copy.
   */
  readonly params: Plain | object;
  /**
   * Returns fields that are added to `params` under `startNode`, also in a simulated process. A protocol uses it for precautions that only a node
   * with a data directory needs, because an operator can replace that directory.
   */
  readonly deployedParams?: (host: DeployedHost) => object;
  /**
   * How failures of this actor are handled. By default it is restarted up to 5 times within 10 seconds, and then the
   * node halts.
   */
  readonly supervision?: Supervision;
}

/** The node on which `startNode` runs an actor. */
export interface DeployedHost {
  readonly node: NodeId;
  /** The other nodes in `peers`. */
  readonly peers: readonly NodeId[];
  /** Whether the node listens on the same port in every start, so that a node outside `peers` may know its address. */
  readonly hasFixedPort: boolean;
  /** The longest pause between two attempts to connect to a peer. */
  readonly redialMs: number;
}

/** Returns the specs as `startNode` runs them. */
export function deployedActors(actors: readonly ActorSpec[], host: DeployedHost): ActorSpec[] {
  return actors.map(({ deployedParams, ...spec }) =>
    deployedParams === undefined
      ? spec
      : { ...spec, params: { ...(spec.params as object | null), ...deployedParams(host) } },
  );
}

/**
 * A function that returns a node's root actors. It depends only on the node id and plain parameters, so any thread,
 * process or machine can rebuild the node.
 */
export type Program = (node: string, params: Plain) => readonly ActorSpec[];
