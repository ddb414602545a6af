import type { ClientSession } from '../../../protocols/raft/index.js';

/** A client operation. `register` is internal: it registers a session for appends. */
export interface Operation {
  readonly kind: 'append' | 'count' | 'register';
  /** If true, the client reads the count from every member after this operation completes. */
  readonly confirm: boolean;
  attempts: number;
  /** The last attempt that a member refused as `over-quota`, or 0. */
  overQuotaAttempt: number;
  /** The index of the member that was tried last. */
  member: number;
  /** The session and sequence number of an append, once it has been sent. */
  proposal: { readonly session: number; readonly number: number } | undefined;
}

export interface ClientState {
  readonly members: readonly string[];
  readonly timeoutMs: number;
  /**
   * The client's sessions expire after this many log entries without activity. 0 means that the client does not use
   * sessions.
   */
  readonly sessionIdleEntries: number;
  readonly isLoyal: boolean;
  readonly isHasty: boolean;
  /**
   * The index of the preferred member: the one that last completed an operation, or the next one if that member stops
   * working.
   */
  favourite: number;
  readonly open: Map<string, Operation>;
  /** The most recently completed appends that were made without a session. */
  readonly done: string[];
  /** The current session, and older sessions that still have pending proposals. */
  readonly sessions: Map<number, ClientSession>;
  /** The id of the current session, or 0 if there is none. */
  session: number;
}
