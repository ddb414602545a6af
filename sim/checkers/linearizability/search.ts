/** `wgl` is the search by Wing, Gong and Lowe. `jit` is Lowe's just-in-time linearization. */
export type Algorithm = 'wgl' | 'jit';

export type SearchStatus = 'legal' | 'illegal' | 'searching' | 'exhausted';

/** The point at which a search proved that no valid order exists. */
export interface DeadEnd {
  /** The first operation that cannot be linearized. All operations that completed before it can be. */
  readonly culprit: number;
  /** The longest valid order found. It contains only operations that started before `culprit` completed. */
  readonly prefix: readonly number[];
  /** The state after the prefix. */
  readonly state: number;
  /** A sample of the states that are possible just before `culprit` completes. */
  readonly states: readonly number[];
  /** True if `culprit` is proved impossible, but `prefix` ends before it. An earlier operation may be impossible too. */
  readonly isPrefixShort?: true;
}

export interface Search {
  readonly status: SearchStatus;
  /** The number of state transitions tried so far. */
  readonly steps: number;
  /** Continues for about this many steps. `exhausted` means that the memory limit was reached without a verdict. */
  advance(steps: number): SearchStatus;
  /** Returns a valid linearization. Call this only if the status is `legal`. */
  order(): readonly number[];
  /** Returns the point at which the search failed. Call this only if the status is `illegal`. */
  deadEnd(): DeadEnd;
}

/** The maximum number of states, which bounds memory use. */
export const STATES_MAX = 4_000_000;
/** The maximum number of states listed in a counterexample. */
export const STATES_SHOWN_MAX = 8;
