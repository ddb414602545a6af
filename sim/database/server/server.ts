// What a database node asks of its server. Everything is JSON, so that it can be recorded. Bytes are Latin-1 strings.
import type { TableUse } from '../../races/access/records.js';

/** The most that a server may send without waiting. */
export const OUTPUT_BYTES_MAX = 128 * 1024 * 1024;

/** `id` identifies a connection. */
export type Input =
  | { readonly kind: 'open' | 'end'; readonly id: number }
  | { readonly kind: 'input'; readonly id: number; readonly bytes: string };

/** Applies the inputs, and runs the server until all its processes wait. */
export interface RunRequest {
  readonly kind: 'run';
  readonly inputs: readonly Input[];
  /** The time of the run, the node's monotonic clock and its wall clock. */
  readonly atUs: number;
  readonly nowUs: number;
  readonly wallUs: number;
  /** Decides the order of runnable processes, and how long each sync takes. */
  readonly seed: number;
  readonly syncUs: readonly [min: number, max: number];
  readonly isDiskStalled: boolean;
}

export type Request =
  | RunRequest
  | { readonly kind: 'start'; readonly seed: number }
  /** Kills the server. The disk keeps this share of the log's unsynced writes. */
  | { readonly kind: 'crash'; readonly keptPercent: number }
  /** Restores the template. The server must be down. */
  | { readonly kind: 'wipe' }
  /** Restores the data as of this time of the run. The server must be down. */
  | { readonly kind: 'rewind'; readonly toUs: number };

/** `id` is 0 if the event belongs to no connection. */
export type ServerEvent =
  | { readonly kind: 'output'; readonly id: number; readonly bytes: string }
  | { readonly kind: 'tables'; readonly id: number; readonly tables: readonly TableUse[] }
  | { readonly kind: 'lock-wait-end'; readonly id: number; readonly holder: number }
  | { readonly kind: 'closed' | 'lock-wait' | 'sync'; readonly id: number };

export interface Response {
  readonly events: readonly ServerEvent[];
  /** When the server's next timer fires, on the node's monotonic clock. */
  readonly dueUs?: number;
  /** Set if the server has exited or had to be stopped. */
  readonly failure?: { readonly text: string; readonly id: number };
}

/** Reads the final state. `lock-holders` returns pairs of a waiting connection and one that blocks it. */
export type Query =
  | { readonly kind: 'statement'; readonly statement: string; readonly values: readonly (string | null)[] }
  | { readonly kind: 'lock-holders' };

export interface QueryResult {
  readonly value?: unknown;
  readonly error?: string;
}

export interface Server {
  /** For example `PostgreSQL 15.18`. */
  readonly version: string;
  handle(request: Request): Response;
  query(query: Query): QueryResult;
  release(): void;
}

/** A problem with the user's options, statements or machine. */
export class ServerError extends Error {
  /** @param connection The connection that caused it, or 0. */
  constructor(
    message: string,
    readonly connection = 0,
  ) {
    super(message);
  }
}

/** This machine cannot run the server. The message says how to change that. */
export class ServerUnavailable extends ServerError {}
