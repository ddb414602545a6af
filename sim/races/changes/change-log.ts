// A test with `operations` runs many trials on the same servers. A change log tells it what each trial changed in a database,
// and undoes that before the next one.
import type { Buffer } from 'node:buffer';

/** A row that was added or removed. An update is one of each. */
export interface Row {
  /**
   * A `key` row is a Redis key, or one member of a collection. A `request` went to a sink, a `message` went to a channel of a
   * database, and a `result` is what an operation returned. An `uncompared` row only names something that was written, and has
   * no contents.
   */
  readonly kind: 'table' | 'key' | 'request' | 'message' | 'result' | 'uncompared';
  /** The table, key, request or channel, such as `orders`, `cart:7` or `POST bank/charges`. */
  readonly name: string;
  /** The row's columns, as a JSON object. */
  readonly value: unknown;
  /** How many such rows were added. It is negative for removed rows. */
  readonly count: number;
  /** When it was last written, on the wall clock, if that is known. */
  readonly writtenMs?: number;
  /** Its generated id, if the table's ids have restarted. Such an id is the same in each run, so it looks like a constant. */
  readonly restartedId?: string;
  /** For a Redis key: the time from the start of the trial to `writtenMs`. */
  readonly elapsedMs?: number;
  /** For an idempotent request: what it shares with its repeats. A repeat counts only if its headers differ. */
  readonly identity?: string;
  /** The remaining lifetime of its Redis key. Unset if the key does not expire. */
  readonly ttlMs?: number;
}

/** The name of the column that holds the lifetime of a Redis key or field, in seconds. */
export const LIFETIME = '(lifetime)';
/** The name of the column that holds the index of an item that was added to a list or stream, or removed from it. */
export const POSITION = '(position)';
/** The name of a header's column starts like this, as in `(header authorization)`. */
export const HEADER = '(header ';
/** Finds dates, times of day and UUIDs within a string. Their digits are not numbers. */
export const MOMENTS_AND_UUIDS =
  /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|(?:\d{4}-\d\d-\d\d[T ])?\b\d\d?:\d\d\b(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d(?::?\d\d)?)?|\d{4}-\d\d-\d\d(?:T[\d:.]+(?:Z|[+-][\d:]+)?)?/gi;

export function uncompared(name: string): Row {
  return { kind: 'uncompared', name, value: {}, count: 1 };
}

export function withoutColumns(row: Row, isDropped: (column: string) => boolean): Row {
  const columns = Object.entries(row.value as object);
  return { ...row, value: Object.fromEntries(columns.filter(([column]) => !isDropped(column))) };
}

/** A request that the change log sends on one of its own sessions. `parse` returns undefined until the reply is complete. */
export interface Call {
  readonly session: string;
  readonly bytes: Buffer;
  parse(received: Buffer): { readonly value: unknown } | undefined;
}

/**
 * A generator that yields calls and gets their replies, because a server may take simulated time to reply. It throws
 * `ServerError`.
 */
export type Calls<T = void> = Generator<Call, T, unknown>;

/** Follows the changes to a server's data. Every write becomes a row, if only an `uncompared` one. */
export interface ChangeLog {
  /**
   * Starts to follow the writes. The data at this moment is the state that `undo` restores.
   * @param skippedIds How many values each sequence skips, so that new ids differ from one start to the next.
   */
  start(skippedIds: number): Calls;
  /**
   * Returns how the data differs from that at `start`, and the messages that were sent since the last `read`.
   * @param isPlain Whether all SQL statements since then are known to write only tables and sequences.
   */
  read(isPlain: boolean): Calls<readonly Row[]>;
  /** Looks at the data between two calls of `read`, to learn when each row was written. */
  sample?(): Calls;
  /** Restores the data as of `start`, or throws if it cannot. Call `read` first. */
  undo(): Calls;
  /** Takes output that is no reply to a call, such as a notification. Returns how many of the bytes it has consumed. */
  notify?(session: string, received: Buffer): number;
}

/** Like `JSON.parse`, but a number with so many digits that JavaScript would round it stays a string. */
export function parseJson(text: string): unknown {
  if (!/[\d.]{16}/.test(text)) return JSON.parse(text);
  const quoted = (token: string): string => (token.length < 16 || token.startsWith('"') ? token : `"${token}"`);
  return JSON.parse(text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.e+-]*/gi, quoted));
}

/** A setting that differs from the session's default, such as `SET role`, or an `advisory lock`. */
export type SessionValue = { readonly name: string; readonly value: string };

/** How to ask one kind of server for the state of a session, on the application's own connection. */
export interface Probe {
  /** The bytes with which a client ends its session. */
  readonly logOut: string;
  /** @param settings The application's own settings, which the server cannot list. */
  request(settings: readonly string[]): string;
  /** Takes the output since the request. `unread` is set while the reply is still to come, and `values` unless the query failed. */
  split(received: string): {
    readonly forClient: string;
    readonly unread?: string;
    readonly result?: { readonly values?: readonly SessionValue[] };
  };
}
