import type { Plain, PlainObject } from '../../runtime/schema/data.js';

/** The result of applying a command. */
export interface Applied {
  /** The response to the proposer. It must be the same on every replica. */
  readonly result: Plain;
  /** An optional notification for each replica's local subscribers, delivered in log order. */
  readonly notice?: Plain;
}

/**
 * A replicated state machine: functions over one value of plain data (Map and Set are allowed). The same commands in
 * the same order must produce the same states and results on every replica, so do not use clocks, randomness or
 * node-specific data.
 */
export interface StateMachine<State> {
  init(): State;
  /**
   * Applies the command at log `index`, and may mutate `state`. Report an invalid command in the result; do not throw.
   * @param original The command before `pack`, if this member packed it. It saves unpacking. The effect and the result
   * must be the same without it.
   */
  apply(state: State, command: Plain, index: number, original?: Plain): Applied;
  /**
   * Returns a compact form of a proposed command, which the log then stores and replicates instead. Returns undefined
   * to leave the command as it is. Must not change the state.
   */
  pack?(state: State, command: Plain): Plain | undefined;
  /**
   * Converts the state to plain data for a snapshot; `ofImage` converts it back. The default handles plain data, Map,
   * Set and typed arrays.
   */
  toImage?(state: State): Plain;
  ofImage?(image: Plain): State;
  /**
   * Enables incremental snapshots, for states that are too large to serialise without blocking the actor. Requires
   * `toImage`.
   */
  readonly inParts?: ImageInParts<State>;
  /**
   * Returns a summary of the state. Subscribers receive it after a snapshot is restored, because they get no
   * notifications (`notice`) for the entries in the snapshot. If it throws, the member halts. Default: null.
   */
  summary?(state: State): Plain;
  /**
   * Whether the state shows that all members run cluster version 15. They then tell each other how far they have got,
   * which exposes a member that runs on a backup. They also hash large entries faster.
   */
  hasVersion15?(state: State): boolean;
  /**
   * Returns a command that a leader under `startNode` appends once per term, normally before all others, or undefined.
   * @param areAllNew Whether the group is new, or no member runs release 0.5.0 any more. A leader that learns this later in its
   * term, and has appended no such command, calls the method again.
   */
  openingCommand?(state: State, wallMs: number, areAllNew: boolean): Plain | undefined;
  /** Runs a query. Must not change the state. */
  query(state: State, query: Plain): Plain;
}

/**
 * Reads a point-in-time copy of the state (an image) in parts, while commands are still being applied. Only one image
 * of a state is read at a time, and the read does not survive a crash.
 */
export interface ImageInParts<State> {
  /**
   * Starts reading the image. Returns the `toImage` result, but leaves one top-level list empty. Also returns the name
   * of that list, and its length if that is known.
   */
  begin(state: State): { readonly image: PlainObject; readonly list: string; readonly length?: number };
  /**
   * Returns the next items of the list, about `most` of them, as they were when `begin` was called. Returns an empty
   * list at the end. The items may instead be returned in `encoded`, as a MessagePack list whose bytes are never
   * modified.
   */
  next(state: State, most: number): readonly Plain[] | { readonly encoded: Uint8Array; readonly length: number };
  /** Called when all items have been read, or when the snapshot is abandoned. */
  end(state: State): void;
  /**
   * An alternative to `ofImage` for restoring a large state. The field named by `list` is empty in `image`, and its
   * items are passed in `parts` instead. Each part is a MessagePack-encoded list.
   */
  readonly restoring?: { readonly list: string; restore(image: Plain, parts: readonly Uint8Array[]): State };
}

/** A state machine with an unknown state type. */
// oxlint-disable-next-line typescript/no-explicit-any -- the state is private to the machine
export type AnyStateMachine = StateMachine<any>;
